// Package lz4enc compresses records into LZ4 blocks. It is faster than the encoder of the LZ4
// library, above all for payloads that do not compress. On amd64 its main loop is in assembly,
// which saves a quarter of the time. The build tag purego turns that off.
//
// Its output must never change: all nodes must write the same history files, whatever their build.
package lz4enc

import (
	"encoding/binary"
	"math/bits"

	"github.com/pierrec/lz4/v4"
)

var le = binary.LittleEndian

const (
	hashBits   = 13
	hashFactor = 0xcf1bbcdcbf9b << 16
	// A block is given up after trialMatches matches and trialBytes, or later, if too little was
	// saved so far. The headers of records always match, so that is a dozen records or more.
	trialMatches = 32
	trialBytes   = 4 << 10
)

// The LZ4 block format requires these.
const (
	minMatch     = 4
	lastLiterals = 5  // bytes at the end that no match covers
	lastStart    = 12 // bytes at the end in which no match begins
)

// Encoder writes LZ4 blocks, see https://github.com/lz4/lz4/blob/dev/doc/lz4_Block_format.md.
// Its table fits into the processor's first cache, and it gives up early on bytes that do not
// compress.
type Encoder struct {
	table [1 << hashBits]uint16 // by hash of six bytes: the low bits of their last position
}

func hash6(v uint64) uint64 { return v * hashFactor >> (64 - hashBits) }

// SavesEnough reports whether compression saves an eighth.
func SavesEnough(stored, raw int) bool { return stored <= raw-raw/8 }

// Encode writes src to dst and returns the size, or 0 if it gives up. dst must have
// lz4.CompressBlockBound bytes.
func (c *Encoder) Encode(src, dst []byte) int {
	dst = dst[:lz4.CompressBlockBound(len(src))] // the assembly does not check
	clear(c.table[:])
	n, done := putMatches(c, src, dst)
	if n < 0 {
		return 0
	}
	return putLiterals(dst, n, src[done:], 0)
}

// putMatchesGo encodes src[:done], which ends with the last match, as dst[:n]. If it gives up, n is
// negative.
func putMatchesGo(c *Encoder, src, dst []byte) (n, done int) {
	for matches := 1; ; matches++ {
		at, from := c.find(src, max(done, 1))
		if at < 0 {
			return n, done
		}
		end := matchEnd(src[:len(src)-lastLiterals], at+minMatch, from+minMatch)
		for at > done && from > 0 && src[at-1] == src[from-1] {
			at, from = at-1, from-1
		}
		length := end - at - minMatch
		if at-done < 15 && done+16 <= len(src) {
			dst[n] = byte((at-done)<<4 | min(length, 15))
			*(*[16]byte)(dst[n+1:]) = [16]byte(src[done:]) // faster than the exact number
			n += 1 + at - done
		} else {
			n = putLiterals(dst, n, src[done:at], length)
		}
		le.PutUint16(dst[n:], uint16(at-from))
		n, done = putLength(dst, n+2, length), end
		if !SavesEnough(n, done) && matches >= trialMatches && done >= trialBytes {
			return -1, done
		}
	}
}

// find returns a position from start on whose minMatch bytes also stand at an earlier one, or -1.
// Its steps grow while it finds nothing.
func (c *Encoder) find(src []byte, start int) (at, from int) {
	for at = start; at+2 < len(src)-lastStart; at += 2 + (at-start)>>5 {
		v := le.Uint64(src[at : at+8])
		if from = c.swap(v, at); le.Uint32(src[from:from+4]) == uint32(v) && from < at {
			return at, from
		}
		if from = c.swap(v>>8, at+1); le.Uint32(src[from:from+4]) == uint32(v>>8) && from <= at {
			return at + 1, from
		}
	}
	return -1, 0
}

// swap notes that the bytes v stand at a position. It returns where they may have stood before, up
// to 65,535 bytes earlier.
func (c *Encoder) swap(v uint64, at int) (from int) {
	slot := &c.table[hash6(v)]
	from, *slot = at-int(uint16(at)-*slot), uint16(at)
	return from
}

// matchEnd returns where the bytes from at on begin to differ from earlier ones. It may stop up to
// seven bytes before the end of src.
func matchEnd(src []byte, at, from int) int {
	for ; at+8 <= len(src); at, from = at+8, from+8 {
		if x := le.Uint64(src[at:at+8]) ^ le.Uint64(src[from:from+8]); x != 0 {
			return at + bits.TrailingZeros64(x)>>3
		}
	}
	return at
}

// putLiterals writes a token and its literals at dst[n:], and returns their end.
func putLiterals(dst []byte, n int, literals []byte, matchLength int) int {
	dst[n] = byte(min(len(literals), 15)<<4 | min(matchLength, 15))
	n = putLength(dst, n+1, len(literals))
	return n + copy(dst[n:], literals)
}

// putLength writes what a token cannot hold of a length at dst[n:], and returns its end.
func putLength(dst []byte, n, length int) int {
	for length -= 15; length >= 0; length -= 255 {
		dst[n] = byte(min(length, 255))
		n++
	}
	return n
}
