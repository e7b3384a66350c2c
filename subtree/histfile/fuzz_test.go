package histfile

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"path/filepath"
	"testing"

	"github.com/cantus-bus/cantus/internal/topic"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// FuzzFile writes two words anywhere into a small file, corrects its checksums, and reads all of
// it. Nothing may panic, and no record may come out of order. (Whole files as inputs would make the
// fuzzer spend its time on making them smaller.)
func FuzzFile(f *testing.F) {
	s := newStream()
	for i := range 40 {
		s.add(f, []string{"a/b/c", "a/b/d", "x"}[i%3], bytes.Repeat([]byte{byte(i)}, i*5))
	}
	fs := vfs.NewMem()
	window := s.write(f, fs, s.window(), nil)
	node, _ := s.table.Lookup("a/b")
	generation := s.write(f, fs, s.generation(1), map[topic.ID]Splitter{node: hashPlan{4, 2}})
	f.Add(true, uint16(0), uint64(0), uint16(0), uint64(0))
	f.Add(false, uint16(70), uint64(1), uint16(900), ^uint64(0))
	f.Fuzz(func(t *testing.T, rewritten bool, at uint16, value uint64, at2 uint16, value2 uint64) {
		from := window
		if rewritten {
			from = generation
		}
		b, err := fs.Bytes(from.Path())
		if err != nil {
			t.Fatal(err)
		}
		b = bytes.Clone(b)
		le.PutUint64(b[int(at)%(len(b)-8):], value)
		le.PutUint64(b[int(at2)%(len(b)-8):], value2)
		mendChecksums(b)
		readFuzzed(t, s.table, b, from.Meta)
	})
}

// readFuzzed reads a file in all ways. m describes the file before it was changed.
func readFuzzed(t *testing.T, table *topic.Table, b []byte, m Meta) {
	m.Size = int64(len(b))
	if tail, wrong := decodeTail(b[len(b)-tailSize:], m.Size); wrong == nil {
		m.FooterCRC = tail.footerCRC
		foot := b[tail.offset:]
		m.Bytes, m.MaxTopic = le.Uint64(foot), topic.ID(le.Uint32(foot[24:]))
		m.FirstTime, m.LastTime = int64(le.Uint64(foot[8:])), int64(le.Uint64(foot[16:]))
	}
	fs := vfs.NewMem()
	if err := fs.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	fs.SetBytes(filepath.Join("d", m.Name()), b)
	f := NewFile(fs, "d", m)
	if m.Validate() != "" || f.Open() != nil {
		return
	}
	defer f.Close()
	r := newReader()
	for _, filter := range []string{"**", "a/b/c", "a/**"} {
		filters, err := topic.ParseFilters([]string{filter})
		if err != nil {
			t.Fatal(err)
		}
		mergeFuzzed(t, table, f, topic.NewMatcher(table, filters))
	}
	_, _ = r.MessageAt(f, m.LastSeq)
	for _, p := range partitionsOf(t, f) {
		_, _ = r.LastOf(f, p, topic.ID(table.Nodes()-1), m.LastSeq)
		_ = r.LastSeqs(f, p, []Ref{{Topic: topic.ID(table.Nodes() - 1)}}, m.FirstSeq)
		_ = r.EachTopic(f, p, func(topic.ID, uint64, uint64) {})
	}
	err := f.Scrub(func(int) error { return nil })
	if (err == nil) != (sha256.Sum256(b) == m.SHA256) || err != nil && !errors.Is(err, ErrCorrupt) {
		t.Fatal("scrubbed:", err)
	}
}

// mergeFuzzed reads what a matcher accepts, by single topics and by the whole directory.
func mergeFuzzed(t *testing.T, table *topic.Table, f *File, m *topic.Matcher) {
	if int(f.Meta.MaxTopic) >= table.Nodes() {
		return // not a file of this stream
	}
	var ids []topic.ID
	for id := range topic.ID(table.Nodes()) {
		if m.Match(id) {
			ids = append(ids, id)
		}
	}
	for _, byTopic := range []bool{false, true} {
		g := Merge{Reader: newReader(), Budget: 1 << 20}
		if byTopic {
			g.Budget = 1 // small sections get no sources
		}
		for _, p := range partitionsOf(t, f) {
			var err error
			switch {
			case m.Everything():
				g.AddPartition(p, f.Meta.FirstSeq)
			case byTopic:
				err = g.AddTopics(f, p, f.Meta.FirstSeq, ids)
			default:
				err = g.AddMatches(f, p, f.Meta.FirstSeq, m)
			}
			if err != nil {
				return
			}
		}
		g.Begin(f, m, f.Meta.FirstSeq)
		if _, err := drain(&g, 500, func() {}); err != nil && !errors.Is(err, ErrCorrupt) {
			t.Fatal(err)
		}
	}
}

// mendChecksums corrects the checksums of header, tail, footer, tables and directories, as far as
// it can find them.
func mendChecksums(b []byte) {
	le.PutUint32(b[60:], checksum(b[:60]))
	end := b[len(b)-tailSize:]
	at, size := le.Uint64(end), le.Uint64(end[8:])
	if room := uint64(len(b) - tailSize); at <= room && size == room-at && size >= footerHeadSize {
		mendFooter(b, b[at:at+size])
		le.PutUint32(end[16:], checksum(b[at:at+size]))
	}
	le.PutUint32(end[32:], checksum(end[:32]))
}

func mendFooter(b, foot []byte) {
	sub := func(at, size uint64) []byte {
		if at > uint64(len(b)) || size > uint64(len(b))-at {
			return nil
		}
		return b[at : at+size]
	}
	parts, secs := int(le.Uint32(foot[28:])), int(le.Uint32(foot[32:]))
	rows := foot[footerHeadSize:]
	for i := 0; i < parts && len(rows) >= partitionRowSize; i++ {
		table := sub(le.Uint64(rows[8:])+le.Uint64(rows[16:]),
			uint64(le.Uint32(rows[24:]))*pageRowSize)
		for p := table; len(p) > 0; p = p[pageRowSize:] {
			le.PutUint32(p[20:], checksum(sub(le.Uint64(p[8:]), uint64(le.Uint32(p[16:])))))
		}
		le.PutUint32(rows[28:], checksum(table))
		rows = rows[partitionRowSize:]
	}
	for i := 0; i < secs && len(rows) >= sectionRowSize; i++ {
		sec := section{blocks: le.Uint32(rows[4:]), table: le.Uint64(rows[56:])}
		for page := range min(16, tablePages(sec.blocks)) {
			offset, size := sec.tablePageAt(page)
			if t := sub(offset, uint64(size)); t != nil {
				mendBlocks(b, t)
			}
		}
		rows = rows[sectionRowSize:]
	}
}

func mendBlocks(b, table []byte) {
	end := len(table) - 4
	for r := table[:end]; len(r) > 0; r = r[blockRowSize:] {
		at, size := le.Uint64(r), uint64(le.Uint32(r[8:]))
		if at <= uint64(len(b)) && size <= uint64(len(b))-at {
			le.PutUint32(r[20:], checksum(b[at:at+size]))
		}
	}
	le.PutUint32(table[end:], checksum(table[:end]))
}
