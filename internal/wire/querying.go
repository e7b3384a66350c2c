package wire

import (
	"slices"
	"unicode/utf8"

	"github.com/cantus-bus/cantus/internal/record"
)

// QueryKind says what a QUERY asks for.
type QueryKind uint8

const (
	QueryMessage   QueryKind = iota // the message with seq Query.Seq
	QueryLast                       // the last message of a topic
	QueryLastEach                   // the last message of each matching topic, in pages
	QueryLastBySeq                  // the same in seq order, where After and Next are seqs
)

const (
	// LastBySeqVersion is the first version of the protocol with QueryLastBySeq.
	LastBySeqVersion = 3
	// MaxAnswerCount is the largest number of messages in the answer to a QueryLastBySeq. Other
	// answers have at most MaxFilters.
	MaxAnswerCount = 16384
)

// Paged reports whether the answer to a query of this kind comes in pages.
func (k QueryKind) Paged() bool { return k == QueryLastEach || k == QueryLastBySeq }

// Query asks for single messages. The reply is ANSWER, or ERROR with the id of the query.
type Query struct {
	Kind         QueryKind
	Linearizable bool     // see everything that was committed anywhere before the query
	Filters      []string // none for QueryMessage; the topic for QueryLast
	WaitMS       uint32   // how long the node may wait until it has applied what the query needs

	// Seq is the seq of the message for QueryMessage. The other kinds ignore messages above it; 0
	// means no limit.
	Seq    uint64
	MinSeq uint64 // the node must have applied this seq before it answers

	// The fields below are only for kinds with pages.

	After uint64 // Next of the previous page; 0 for the first page
	Count uint32 // largest number of messages; 0 means as many as a page can hold
	Bytes uint32 // approximate size of records and topics; 0 lets the server choose
}

// Answer holds the messages that a Query asked for.
type Answer struct {
	Seq    uint64 // seq of the message; for a page the newest seq that was considered
	Next   uint64 // Query.After for the next page; 0 if this is the last one
	Count  uint32
	Run    []byte   // Count records; a view after decoding
	Topics []string // the topic of each record, in order
}

// AppendQuery appends a QUERY frame. Body:
//
//	 0 u8 kind     1 u8 linearizable (0, 1)  2 u16 filters  4 u32 wait_ms
//	 8 u64 seq    16 u64 min seq            24 u64 after   32 u32 count  36 u32 bytes
//	40 string filter...
func AppendQuery(dst []byte, id uint32, q *Query) []byte {
	start := len(dst)
	// Send one filter too many, so that the receiver rejects the frame.
	filters := q.Filters[:min(len(q.Filters), MaxFilters+1)]
	dst = begin(dst)
	dst = append(dst, byte(q.Kind), 0)
	if q.Linearizable {
		dst[len(dst)-1] = 1
	}
	dst = le.AppendUint16(dst, uint16(len(filters)))
	dst = le.AppendUint32(dst, q.WaitMS)
	dst = le.AppendUint64(dst, q.Seq)
	dst = le.AppendUint64(dst, q.MinSeq)
	dst = le.AppendUint64(dst, q.After)
	dst = le.AppendUint32(dst, q.Count)
	dst = le.AppendUint32(dst, q.Bytes)
	for _, f := range filters {
		dst = appendString(dst, f)
	}
	return end(dst, start, TQuery, id)
}

// DecodeQuery decodes the body of QUERY. The caller must check that the filters are valid.
func DecodeQuery(b []byte) (Query, error) {
	d := decoder{b: b}
	q := Query{Kind: QueryKind(d.u8())}
	linearizable := d.u8()
	q.Linearizable = linearizable == 1
	filters := int(d.u16())
	q.WaitMS = d.u32()
	q.Seq, q.MinSeq, q.After = d.u64(), d.u64(), d.u64()
	q.Count, q.Bytes = d.u32(), d.u32()
	switch {
	case q.Kind > QueryLastBySeq:
		d.fail(CodeProtocol, "unknown kind")
	case linearizable > 1:
		d.fail(CodeProtocol, "linearizable is neither 0 nor 1")
	case q.Kind == QueryMessage && filters != 0:
		d.fail(CodeProtocol, "filters in a query by seq")
	case q.Kind == QueryLast && filters != 1:
		d.fail(CodeProtocol, "query for a last message without exactly one topic")
	case !q.Kind.Paged() && (q.After != 0 || q.Count != 0 || q.Bytes != 0):
		d.fail(CodeProtocol, "after, count or bytes in a query for one message")
	}
	if q.Kind != QueryMessage {
		q.Filters = d.filters(filters)
	}
	return finish(&d, "QUERY", q)
}

// AppendAnswer appends an ANSWER frame. Body:
//
//	 0 u64 seq  8 u64 next  16 u32 count  20 u32 bytes of the records
//	24 records, padded, each with topic id, seq and time
//	.. string topic... count times
func AppendAnswer(dst []byte, id uint32, a *Answer) []byte {
	start, size := len(dst), HeaderSize+24+len(a.Run)
	for _, t := range a.Topics {
		size += 2 + len(t)
	}
	dst = begin(slices.Grow(dst, size))
	dst = le.AppendUint64(dst, a.Seq)
	dst = le.AppendUint64(dst, a.Next)
	dst = le.AppendUint32(dst, a.Count)
	dst = le.AppendUint32(dst, uint32(len(a.Run)))
	dst = append(dst, a.Run...)
	for _, t := range a.Topics {
		dst = appendString(dst, t)
	}
	return end(dst, start, TAnswer, id)
}

// DecodeAnswer decodes an ANSWER frame and validates its records. Run is a view into b.
func DecodeAnswer(b []byte) (Answer, error) {
	d := decoder{b: b}
	a := Answer{Seq: d.u64(), Next: d.u64(), Count: d.u32()}
	a.Run = d.take(int(d.u32()))
	switch {
	case d.err != nil:
	case a.Count > MaxAnswerCount:
		d.fail(CodeProtocol, "too many messages")
	case int(a.Count)*nameMinBytes > len(d.b)-d.off:
		d.fail(CodeProtocol, "more topics than the body can hold")
	default:
		a.Topics = d.topics(int(a.Count))
	}
	if err := d.finish("ANSWER"); err != nil {
		return Answer{}, err
	}
	if err := record.ValidateRun(a.Run, int(a.Count)); err != nil {
		return Answer{}, protocolError("ANSWER: %v", err)
	}
	return a, nil
}

// topics reads the n topics at the end of an ANSWER. They share one allocation.
func (d *decoder) topics(n int) []string {
	list, start, all := make([]string, n), d.off, string(d.b[d.off:])
	for i := range list {
		b := d.bytes(record.MaxTopicBytes, CodeProtocol, "topic")
		if len(b) == 0 || !utf8.Valid(b) {
			d.fail(CodeProtocol, "topic is empty or not UTF-8")
			break
		}
		list[i] = all[d.off-start-len(b) : d.off-start]
	}
	return list
}
