package histfile

import (
	"github.com/pierrec/lz4/v4"

	"github.com/cantus-bus/cantus/internal/lz4enc"
	"github.com/cantus-bus/cantus/internal/record"
	"github.com/cantus-bus/cantus/internal/topic"
)

// A block holds records of one section with their padding, back to back, with ascending seqs.
// Before compression it is at most blockBytes long, or one larger record. On disk it is an LZ4
// block, or the records themselves if compression saves less than an eighth: then the stored size
// is the raw size.
//
// The block's place, sizes, checksum and seqs are in the section's block table. A record that would
// make a block longer than blockBytes begins the next one. In Format2 a block also ends with a
// window in which its section got alignBytes or more. So a generation has the blocks of its
// windows, except that small ones are joined.
const (
	blockBytes = 32 << 10
	alignBytes = blockBytes / 2
	// maxRawBlock bounds what a block may claim to decompress to.
	maxRawBlock = record.HeaderSize + 2 + record.MaxHeaderBytes + record.MaxPayload + record.Align
)

// blockCodec compresses blocks in reused memory. Both encoders return the same bytes on every
// machine.
type blockCodec struct {
	format Format
	first  lz4.Compressor // for Format1
	second lz4enc.Encoder // for Format2
	out    []byte
}

// encode returns the stored form of a block, which is valid until the next call.
func (c *blockCodec) encode(raw []byte) []byte {
	if n := lz4.CompressBlockBound(len(raw)); cap(c.out) < n {
		c.out = make([]byte, n)
	}
	out := c.out[:cap(c.out)]
	n := 0
	if c.format == Format2 {
		n = c.second.Encode(raw, out)
	} else if size, err := c.first.CompressBlock(raw, out); err == nil {
		n = size
	}
	if n == 0 || !lz4enc.SavesEnough(n, len(raw)) {
		return raw
	}
	return out[:n]
}

// decodeBlock checks the stored bytes and decompresses them into raw, which must have the block's
// raw size.
func decodeBlock(raw, stored []byte, row *blockRow) *fault {
	if checksum(stored) != row.crc {
		return &fault{0, wrongBlockSum}
	}
	if len(stored) == len(raw) {
		copy(raw, stored)
	} else if n, err := lz4.UncompressBlock(stored, raw); err != nil || n != len(raw) {
		return &fault{0, "a block does not decompress to its raw size"}
	}
	return nil
}

const wrongBlockSum = "wrong checksum of a block"

// checkRecords checks the records of a block against each other and against the block's row.
func checkRecords(raw []byte, row *blockRow, maxTopic topic.ID) *fault {
	if record.ValidateRun(raw, int(row.count)) != nil {
		return &fault{0, "a block holds malformed records"}
	}
	last := row.first - 1
	for rest := raw; len(rest) > 0; rest = rest[sizeOf(rest):] {
		seq := seqOf(rest)
		if topicOf(rest) > maxTopic {
			return &fault{0, "a block holds a topic beyond the file's highest"}
		}
		if seq <= last {
			return &fault{0, "seqs in a block do not ascend"}
		}
		last = seq
	}
	if seqOf(raw) != row.first || last != row.last {
		return &fault{0, "a block's seqs differ from its table's"}
	}
	return nil
}
