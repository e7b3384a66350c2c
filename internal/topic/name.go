package topic

import (
	"strings"
	"unicode"
	"unicode/utf8"
	"unsafe"
)

const (
	// MaxSegments is the largest number of segments of a topic.
	MaxSegments = 32
	// MaxBytes is the largest length of a topic in bytes, slashes included.
	MaxBytes = 512
)

const opValidate = "validate topic"

// Validate returns nil for a valid topic, else an *Error that names the first broken rule. A valid
// topic has 1 to MaxSegments segments separated by slashes and 1 to MaxBytes bytes of UTF-8. No
// segment is empty, "*" or "**", and there are no control characters (Unicode category Cc).
// Validate allocates only for an error.
func Validate(name string) error {
	if rule := check(name); rule != "" {
		return &Error{Op: opValidate, Name: name, Rule: rule}
	}
	return nil
}

// ValidateBytes is like Validate. An error holds a copy of name, so the caller may reuse the bytes.
func ValidateBytes(name []byte) error {
	if rule := check(view(name)); rule != "" {
		return &Error{Op: opValidate, Name: string(name), Rule: rule}
	}
	return nil
}

// check returns the rule that name breaks, or "" if it is valid.
func check(name string) string {
	switch {
	case name == "":
		return RuleEmpty
	case len(name) > MaxBytes:
		return RuleTooLong
	case plain(name):
		return ""
	}
	return checkBytes(name)
}

// The classes of bytes. Letters, digits and most signs have none.
const (
	slashByte   = 1 << iota
	unusualByte // a star, a control character, or not ASCII
)

var byteClass = func() (class [256]uint8) {
	for c := range class {
		if c < ' ' || c >= 0x7f || c == '*' {
			class[c] = unusualByte
		}
	}
	class['/'] = slashByte
	return class
}()

// plain reports whether a name has no unusual byte, no empty segment and not too many. Its loop has
// no branch that depends on the bytes, because a client checks the topic of each message.
func plain(name string) bool {
	var all, empty uint8
	last, slashes := uint8(slashByte), 0
	for i := range len(name) {
		class := byteClass[name[i]]
		all, empty, last = all|class, empty|last&class, class
		slashes += int(class & slashByte)
	}
	return all&unusualByte == 0 && (empty|last)&slashByte == 0 && slashes < MaxSegments
}

// checkBytes is like check, for a name of a valid length.
func checkBytes(name string) string {
	ascii := true
	start, segments := 0, 1
	for i := 0; i < len(name); i++ {
		switch c := name[i]; {
		case c > '/' && c < 0x7f: // most bytes
		case c == '/':
			if rule := checkSegment(name[start:i]); rule != "" {
				return rule
			}
			start, segments = i+1, segments+1
		case c < ' ' || c == 0x7f:
			return RuleControl
		case c >= utf8.RuneSelf:
			ascii = false
		}
	}
	if rule := checkSegment(name[start:]); rule != "" {
		return rule
	}
	if segments > MaxSegments {
		return RuleTooDeep
	}
	if ascii {
		return ""
	}
	return checkRunes(name)
}

func checkSegment(s string) string {
	switch s {
	case "":
		return RuleEmptySeg
	case "*", "**":
		return RuleReserved
	}
	return ""
}

// checkRunes checks what single bytes do not show: the encoding, and the control characters U+0080
// to U+009F.
func checkRunes(name string) string {
	if !utf8.ValidString(name) {
		return RuleUTF8
	}
	if strings.ContainsFunc(name, unicode.IsControl) {
		return RuleControl
	}
	return ""
}

// PartitionOf returns the name of a valid topic's partition: its first two segments, or the whole
// topic if it has only one. The result shares name's memory.
func PartitionOf(name string) string {
	first := strings.IndexByte(name, '/')
	if first < 0 {
		return name
	}
	second := strings.IndexByte(name[first+1:], '/')
	if second < 0 {
		return name
	}
	return name[:first+1+second]
}

// segments returns the number of segments of a path. The empty path (the root) has none.
func segments(path string) int {
	if path == "" {
		return 0
	}
	return strings.Count(path, "/") + 1
}

// nextEnd returns the end of the segment that begins at start: the index of the next slash, or
// len(path).
func nextEnd(path string, start int) int {
	if i := strings.IndexByte(path[start:], '/'); i >= 0 {
		return start + i
	}
	return len(path)
}

// view returns b as a string without copying. The string is valid only until b changes.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
