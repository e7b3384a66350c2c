package wire

import (
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/cantus-bus/cantus/internal/record"
)

// AppendSubscribe appends a SUBSCRIBE frame. Body:
//
//	 0 u8 start kind  1 u8 0       2 u16 filters   4 u32 wait_ms
//	 8 u64 value     16 u64 prev  24 u64 min seq  32 u64 credit
//	40 string filter...
func AppendSubscribe(dst []byte, id uint32, s *Subscribe) []byte {
	start := len(dst)
	// Send one filter too many, so that the receiver rejects the frame.
	filters := s.Filters[:min(len(s.Filters), MaxFilters+1)]
	dst = begin(dst)
	dst = append(dst, byte(s.Start), 0)
	dst = le.AppendUint16(dst, uint16(len(filters)))
	dst = le.AppendUint32(dst, s.WaitMS)
	dst = le.AppendUint64(dst, s.Value)
	dst = le.AppendUint64(dst, s.Prev)
	dst = le.AppendUint64(dst, s.MinSeq)
	dst = le.AppendUint64(dst, s.Credit)
	for _, f := range filters {
		dst = appendString(dst, f)
	}
	return end(dst, start, TSubscribe, id)
}

// DecodeSubscribe decodes the body of SUBSCRIBE. The caller must check that the filters are valid.
func DecodeSubscribe(b []byte) (Subscribe, error) {
	d := decoder{b: b}
	s := Subscribe{Start: StartKind(d.u8())}
	d.zero(1)
	filters := int(d.u16())
	s.WaitMS = d.u32()
	s.Value, s.Prev, s.MinSeq, s.Credit = d.u64(), d.u64(), d.u64(), d.u64()
	if s.Start > StartAgo {
		d.fail(CodeProtocol, "unknown start kind")
	}
	s.Filters = d.filters(filters)
	return finish(&d, "SUBSCRIBE", s)
}

// filters reads n filters.
func (d *decoder) filters(n int) []string {
	switch {
	case d.err != nil:
		return nil
	case n == 0:
		d.fail(CodeBadFilter, "no filters")
		return nil
	case n > MaxFilters:
		d.fail(CodeTooManyFilters, "too many filters")
		d.err.Detail = MaxFilters
		return nil
	case n*nameMinBytes > len(d.b)-d.off:
		d.fail(CodeProtocol, "more filters than the body can hold")
		return nil
	}
	out := make([]string, n)
	for i := range out {
		out[i] = d.name(MaxFilterBytes, CodeBadFilter, "filter")
	}
	return out
}

// IsFilterError reports whether an error of DecodeSubscribe or DecodeQuery concerns only the
// filters. Then the request fails, but the connection can continue.
func IsFilterError(err error) bool {
	var e *Error
	return errors.As(err, &e) && (e.Code == CodeBadFilter || e.Code == CodeTooManyFilters)
}

// AppendSubscribed appends a SUBSCRIBED frame. Body: u64 next, u64 head, u64 oldest.
func AppendSubscribed(dst []byte, id uint32, s *Subscribed) []byte {
	start := len(dst)
	dst = begin(dst)
	dst = le.AppendUint64(dst, s.Next)
	dst = le.AppendUint64(dst, s.Head)
	dst = le.AppendUint64(dst, s.Oldest)
	return end(dst, start, TSubscribed, id)
}

// DecodeSubscribed decodes the body of SUBSCRIBED.
func DecodeSubscribed(b []byte) (Subscribed, error) {
	d := decoder{b: b}
	s := Subscribed{Next: d.u64(), Head: d.u64(), Oldest: d.u64()}
	return finish(&d, "SUBSCRIBED", s)
}

// AppendCredit appends a CREDIT frame: the client can receive this many more bytes of DATA. Body:
// u64 bytes.
func AppendCredit(dst []byte, id uint32, bytes uint64) []byte {
	return end(le.AppendUint64(begin(dst), bytes), len(dst), TCredit, id)
}

// DecodeCredit decodes the body of CREDIT.
func DecodeCredit(b []byte) (uint64, error) { return decodeU64("CREDIT", b) }

// AppendSeq appends a PROGRESS or IDLE frame (seq is safe to resume after) or a CAUGHT_UP frame
// (seq is the head when the subscription was opened). Body: u64 seq.
func AppendSeq(dst []byte, t Type, id uint32, seq uint64) []byte {
	return end(le.AppendUint64(begin(dst), seq), len(dst), t, id)
}

// DecodeSeq decodes the body of PROGRESS, IDLE or CAUGHT_UP.
func DecodeSeq(b []byte) (uint64, error) { return decodeU64("PROGRESS, IDLE or CAUGHT_UP", b) }

func decodeU64(frame string, b []byte) (uint64, error) {
	d := decoder{b: b}
	v := d.u64()
	return finish(&d, frame, v)
}

// AppendTopicNames appends one or more TOPIC_NAMES frames with at most MaxNamesPerFrame names each.
// Body:
//
//	0 u16 count  2 [6]u8 0
//	8 {u32 id, string name}... count times
func AppendTopicNames(dst []byte, names []TopicName) []byte {
	for len(names) > 0 {
		part := names[:min(len(names), MaxNamesPerFrame)]
		start := len(dst)
		dst = begin(dst)
		dst = le.AppendUint64(dst, uint64(len(part)))
		for i := range part {
			dst = le.AppendUint32(dst, part[i].ID)
			dst = appendString(dst, part[i].Name)
		}
		dst = end(dst, start, TTopicNames, 0)
		names = names[len(part):]
	}
	return dst
}

// DecodeTopicNames decodes the body of TOPIC_NAMES.
func DecodeTopicNames(b []byte) ([]TopicName, error) {
	d := decoder{b: b}
	count := d.count(MaxNamesPerFrame, 4+nameMinBytes, CodeProtocol, "names")
	d.zero(6)
	if count == 0 {
		d.fail(CodeProtocol, "no names")
	}
	names := make([]TopicName, count)
	for i := range names {
		names[i] = TopicName{ID: d.u32(), Name: d.name(record.MaxTopicBytes, CodeProtocol, "topic")}
	}
	return finish(&d, "TOPIC_NAMES", names)
}

// AppendError appends an ERROR frame (with id 0 it ends the connection) or an ENDED frame (it ends
// a subscription). The message is shortened to MaxMessage bytes. Body:
//
//	 0 u16 code  2 [6]u8 0  8 u64 detail
//	16 string message
func AppendError(dst []byte, t Type, id uint32, e *Error) []byte {
	start := len(dst)
	dst = begin(dst)
	dst = le.AppendUint64(dst, uint64(e.Code))
	dst = le.AppendUint64(dst, e.Detail)
	dst = appendString(dst, cutText(e.Message, MaxMessage))
	return end(dst, start, t, id)
}

// cutText returns s as valid UTF-8 of at most n bytes, so that an error's text can never make its
// frame invalid.
func cutText(s string, n int) string {
	s = strings.ToValidUTF8(s, "?")
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n]
}

// DecodeError decodes the body of ERROR or ENDED.
func DecodeError(b []byte) (Error, error) {
	d := decoder{b: b}
	e := Error{Code: Code(d.u16())}
	d.zero(6)
	e.Detail = d.u64()
	e.Message = d.str(MaxMessage, CodeProtocol, "message")
	return finish(&d, "ERROR or ENDED", e)
}
