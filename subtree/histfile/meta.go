package histfile

import (
	"crypto/sha256"
	"fmt"

	"github.com/cantus-bus/cantus/internal/topic"
)

// Suffix ends the name of every history file.
const Suffix = ".cnts"

// Kind says what a file holds. Kinds are written to disk: never renumber them.
type Kind uint32

const (
	KindWindow     Kind = 1 + iota // one window
	KindGeneration                 // several windows
)

// String returns "window" or "generation".
func (k Kind) String() string {
	switch k {
	case KindWindow:
		return "window"
	case KindGeneration:
		return "generation"
	}
	return fmt.Sprintf("kind(%d)", uint32(k))
}

// Sum is a SHA-256.
type Sum = [sha256.Size]byte

// Meta describes one file. The ranges of seqs and windows are inclusive.
//
// Its encoding is the file's row in the manifest, and nodes send it to each other. It is:
//
//	  0 u32 kind
//	  4 u32 max topic
//	  8 u64 number
//	 16 u64 first window
//	 24 u64 last window
//	 32 u64 first seq
//	 40 u64 last seq
//	 48 i64 first time
//	 56 i64 last time
//	 64 u64 bytes       of the records
//	 72 u64 size        of the file
//	 80 u32 footer crc
//	 84 u32 reserved    0
//	 88 [32]byte        SHA-256 of the file
//	120 [16]byte        reserved, 0
type Meta struct {
	Kind                    Kind
	Number                  uint64 // of the window or of the generation
	FirstWindow, LastWindow uint64 // equal to Number for a window
	FirstSeq, LastSeq       uint64
	FirstTime, LastTime     int64    // of the first and the last message, in unix nanoseconds
	Bytes                   uint64   // of the records with padding, before compression
	MaxTopic                topic.ID // highest topic number that occurs
	Size                    int64    // of the file, in bytes
	FooterCRC               uint32   // identifies the file's content without reading all of it
	SHA256                  Sum
}

// MetaSize is the length of an encoded Meta in bytes.
const MetaSize = 136

// Messages returns how many messages the file holds: seqs have no gaps.
func (m *Meta) Messages() uint64 { return m.LastSeq - m.FirstSeq + 1 }

// Name returns the file's name within its folder: w-<number>.cnts or g-<number>.cnts.
func (m *Meta) Name() string {
	if m.Kind == KindGeneration {
		return fmt.Sprintf("g-%d%s", m.Number, Suffix)
	}
	return fmt.Sprintf("w-%d%s", m.Number, Suffix)
}

// IsName reports whether Meta.Name can return name.
func IsName(name string) bool {
	for _, kind := range []Kind{KindWindow, KindGeneration} {
		m := Meta{Kind: kind}
		_, err := fmt.Sscanf(name, kind.String()[:1]+"-%d"+Suffix, &m.Number)
		if err == nil && m.Name() == name {
			return true
		}
	}
	return false
}

// Follows reports whether the file begins at the seq and the window after the last of before.
func (m *Meta) Follows(before *Meta) bool {
	return m.FirstSeq == before.LastSeq+1 && m.FirstWindow == before.LastWindow+1
}

// MarshalBinary returns the encoded description, MetaSize bytes.
func (m *Meta) MarshalBinary() ([]byte, error) { return m.Append(nil), nil }

// UnmarshalBinary decodes and checks what MarshalBinary returned.
func (m *Meta) UnmarshalBinary(b []byte) error {
	if len(b) != MetaSize {
		return fmt.Errorf("subtree: a file's description has %d bytes, want %d: %w", len(b),
			MetaSize, ErrCorrupt)
	}
	x := DecodeMeta(b)
	if rule := x.Validate(); rule != "" {
		return fmt.Errorf("subtree: a file's description: %s: %w", rule, ErrCorrupt)
	}
	*m = x
	return nil
}

// Append appends the encoded description to b.
func (m *Meta) Append(b []byte) []byte {
	b = le.AppendUint32(b, uint32(m.Kind))
	b = le.AppendUint32(b, uint32(m.MaxTopic))
	for _, v := range [...]uint64{
		m.Number, m.FirstWindow, m.LastWindow, m.FirstSeq, m.LastSeq,
		uint64(m.FirstTime), uint64(m.LastTime), m.Bytes, uint64(m.Size),
	} {
		b = le.AppendUint64(b, v)
	}
	b = le.AppendUint32(b, m.FooterCRC)
	b = le.AppendUint32(b, 0)
	b = append(b, m.SHA256[:]...)
	return append(b, make([]byte, 16)...)
}

// DecodeMeta decodes the first MetaSize bytes of b without checking what they say; see Validate.
func DecodeMeta(b []byte) Meta {
	return Meta{
		Kind:        Kind(le.Uint32(b)),
		MaxTopic:    topic.ID(le.Uint32(b[4:])),
		Number:      le.Uint64(b[8:]),
		FirstWindow: le.Uint64(b[16:]),
		LastWindow:  le.Uint64(b[24:]),
		FirstSeq:    le.Uint64(b[32:]),
		LastSeq:     le.Uint64(b[40:]),
		FirstTime:   int64(le.Uint64(b[48:])),
		LastTime:    int64(le.Uint64(b[56:])),
		Bytes:       le.Uint64(b[64:]),
		Size:        int64(le.Uint64(b[72:])),
		FooterCRC:   le.Uint32(b[80:]),
		SHA256:      Sum(b[88:120]),
	}
}

// Validate returns the rule that the description breaks, or an empty string.
func (m *Meta) Validate() string {
	if rule := m.validateRanges(); rule != "" {
		return rule
	}
	if m.Size < HeaderSize+footerHeadSize+tailSize {
		return "a file's size is too small"
	}
	return ""
}

// validateRanges checks kind, number and ranges, which is all that a header has.
func (m *Meta) validateRanges() string {
	switch {
	case m.Kind != KindWindow && m.Kind != KindGeneration:
		return "unknown kind of file"
	case m.Number == 0 || m.FirstWindow == 0 || m.FirstSeq == 0:
		return "a number, window or seq is 0"
	case m.FirstWindow > m.LastWindow || m.FirstSeq > m.LastSeq || m.LastSeq == ^uint64(0):
		return "a range ends before it begins"
	case m.Kind == KindWindow && (m.FirstWindow != m.Number || m.LastWindow != m.Number):
		return "a window's range is not its number"
	}
	return ""
}
