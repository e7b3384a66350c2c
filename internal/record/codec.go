package record

import (
	"fmt"
	"sync"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/cantus-bus/cantus/internal/lz4enc"
)

// Codec is the compression of an entry's body. Codecs are written to disk: never renumber them.
type Codec uint8

const (
	CodecNone Codec = iota
	CodecS2         // block format
	CodecLZ4        // block format; the default, which takes the least CPU time: see DESIGN.md
	CodecZstd       // fastest level
)

var codecNames = [...]string{"none", "s2", "lz4", "zstd"}

// String returns the codec's name as used in the configuration.
func (c Codec) String() string {
	if int(c) >= len(codecNames) {
		return fmt.Sprintf("codec(%d)", uint8(c))
	}
	return codecNames[c]
}

// compressor holds buffers and encoders that are reused for every entry.
type compressor struct {
	out  []byte
	lz4  lz4enc.Encoder
	zstd *zstd.Encoder // created at first use
}

// compress returns the compressed body, which shares memory with the compressor. ok is false if
// compression saves less than an eighth: then decompressing on three nodes costs more than the
// bytes are worth.
func (c *compressor) compress(codec Codec, body []byte) (out []byte, ok bool) {
	limit := len(body) - len(body)/8
	switch codec {
	case CodecS2:
		c.grow(s2.MaxEncodedLen(len(body)))
		out = s2.Encode(c.out, body)
	case CodecLZ4:
		c.grow(lz4.CompressBlockBound(len(body)))
		n := c.lz4.Encode(body, c.out)
		if n == 0 {
			return nil, false
		}
		out = c.out[:n]
	case CodecZstd:
		if c.zstd == nil {
			c.zstd = newZstdEncoder()
		}
		c.out = c.zstd.EncodeAll(body, c.out[:0])
		out = c.out
	default:
		return nil, false
	}
	return out, len(out) < len(body) && len(out) <= limit
}

func (c *compressor) grow(n int) {
	if cap(c.out) < n {
		c.out = make([]byte, n)
	}
	c.out = c.out[:cap(c.out)]
}

func newZstdEncoder() *zstd.Encoder {
	e, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false), zstd.WithLowerEncoderMem(true))
	if err != nil {
		panic("record: create zstd encoder: " + err.Error())
	}
	return e
}

// zstdDecoders keeps decoders for reuse, because they are expensive to create. They hold no state
// between entries.
var zstdDecoders = sync.Pool{New: func() any {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxMemory(MaxEntryRaw), zstd.WithDecodeAllCapLimit(true))
	if err != nil {
		panic("record: create zstd decoder: " + err.Error())
	}
	return d
}}

// decompress decompresses stored into body, which must be exactly filled, or returns the broken
// rule. It never writes beyond body, and never allocates memory for a length found in stored.
func (c Codec) decompress(body, stored []byte) string {
	switch c {
	case CodecS2:
		n, err := s2.DecodedLen(stored)
		if err != nil || n != len(body) {
			return "length in the s2 body differs from the raw size"
		}
		if _, err := s2.Decode(body, stored); err != nil {
			return "s2 body does not decompress"
		}
	case CodecLZ4:
		n, err := lz4.UncompressBlock(stored, body)
		if err != nil || n != len(body) {
			return "lz4 body does not decompress to the raw size"
		}
	case CodecZstd:
		d := zstdDecoders.Get().(*zstd.Decoder)
		out, err := d.DecodeAll(stored, body[:0:len(body)])
		zstdDecoders.Put(d)
		if err != nil || len(out) != len(body) {
			return "zstd body does not decompress to the raw size"
		}
	default:
		return "codec is not a compression"
	}
	return ""
}
