package seqlog

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// edit changes the bytes of a file. It removes the file if change returns nil.
func edit(t testing.TB, m *vfs.Mem, path string, change func([]byte) []byte) {
	t.Helper()
	b, err := m.Bytes(path)
	must.Do(t, err)
	if b = change(b); b == nil {
		must.Do(t, m.Remove(path))
		return
	}
	m.SetBytes(path, b)
}

// killed returns the disk of a process that was killed, the files of its log, and its entries. Both
// ends of the log were cut. Crash(nil) copies the disk.
func killed(t testing.TB) (m *vfs.Mem, files []string, want []*raft.Log) {
	m = newDisk()
	l := open(t, on(m))
	all := fill(t, l, 6)
	must.Do(t, errors.Join(l.DeleteRange(11, 12), l.StoreLogs(entries(11, 2, 2)),
		l.DeleteRange(1, 1), l.StoreLogs(entries(13, 2, 2)), l.head.Sync()))
	files, _ = Files(m, testDir)
	return m, append(files, testHead), append(all[1:10], entries(11, 4, 2)...)
}

// checkDamage returns the error of opening and reading a log. Without an error it must have all its
// entries. If Open fails, it must have changed nothing.
func checkDamage(t *testing.T, m *vfs.Mem, want []*raft.Log, what string) (err error) {
	t.Helper()
	var l *Log
	for _, op := range record(m, func() { l, err = Open(on(m)) }) {
		if err != nil && !strings.HasPrefix(op, "open") && !strings.HasPrefix(op, "read") {
			t.Fatalf("%s: %v, after %s", what, err, op)
		}
	}
	var got []*raft.Log
	if err == nil {
		got, err = content(l)
	}
	if err == nil && !same(got, want) || err != nil && !errors.Is(err, ErrDamaged) {
		t.Fatalf("%s: %d of %d entries, %v", what, len(got), len(want), err)
	}
	return err
}

// TestDamageAtEveryByte includes the last batch, which no later one vouches for.
func TestDamageAtEveryByte(t *testing.T) {
	good, files, want := killed(t)
	for name, damage := range map[string]func(b []byte, at int) []byte{
		"flipped": func(b []byte, at int) []byte { b[at] ^= 1 << (at % 8); return b },
		"cut":     func(b []byte, at int) []byte { return b[:at] },
		"zeroed":  func(b []byte, at int) []byte { clear(b[at:]); return b },
	} {
		for _, path := range files {
			b, _ := good.Bytes(path)
			for at := range b {
				if path == testHead && at%pageSize > 32 {
					continue
				}
				m, what := good.Crash(nil), fmt.Sprintf("%s %s at %d", path, name, at)
				edit(t, m, path, func(b []byte) []byte { return damage(b, at) })
				if err := checkDamage(t, m, want, what); err != nil &&
					!strings.Contains(err.Error(), filepath.Base(path)) {
					t.Fatalf("%s: the error names another file: %v", what, err)
				}
			}
		}
	}
}

func TestMissingAndForeignFiles(t *testing.T) {
	good, files, want := killed(t)
	other, _, _ := killed(t)
	for _, path := range files {
		foreign, _ := other.Bytes(path)
		for _, b := range [][]byte{nil, foreign} {
			m := good.Crash(nil)
			edit(t, m, path, func([]byte) []byte { return b })
			err := checkDamage(t, m, want, path)
			if err == nil || b == nil && !strings.Contains(err.Error(), filepath.Base(path)) {
				t.Errorf("%s with %d other bytes: %v", path, len(b), err)
			}
		}
	}
}

// TestDamageAfterAPowerCut loses the recent mark. Later batches still prove what was synced.
func TestDamageAfterAPowerCut(t *testing.T) {
	good := newDisk()
	l := open(t, on(good))
	want := fill(t, l, 8)
	for segment := range l.last.at.segment {
		for p := (place{segment + 1, 0}); p.offset < 512 && p.before(l.last.at); p.offset++ {
			m := good.Crash(nil)
			edit(t, m, pathOf(testDir, segmentName, p.segment), func(b []byte) []byte {
				b[p.offset] ^= 4
				return b
			})
			_ = checkDamage(t, m, want, fmt.Sprint(p))
		}
	}
}

func TestNewerVersionAndReadErrorsAreNoDamage(t *testing.T) {
	m, _, _ := unsynced(t)
	for failAt, reads := 1, 1; reads >= failAt-1; failAt++ {
		reads = 0
		m, _, _ := unsynced(t)
		m.SetHook(func(op vfs.Op, _ string) error {
			if op == vfs.OpRead {
				if reads++; reads == failAt {
					return syscall.EIO
				}
			}
			return nil
		})
		if _, err := Open(on(m)); reads >= failAt && failAt > 1 && !errors.Is(err, syscall.EIO) {
			t.Fatalf("read %d fails: %v", failAt, err)
		}
	}
	edit(t, m, testHead, func(b []byte) []byte {
		le.PutUint32(b[4:], version+1)
		le.PutUint32(b[12:], checksum(0, b[:12]))
		return b
	})
	if _, err := Open(on(m)); !errors.Is(err, ErrVersion) || errors.Is(err, ErrDamaged) {
		t.Error(err)
	}
}

// TestSalvage damages the header of each batch in turn.
func TestSalvage(t *testing.T) {
	good, files, want := killed(t)
	var got []string
	for i, path := range files[:len(files)-1] {
		b, _ := good.Bytes(path)
		for at := range b {
			if !claims(b[at:], place{uint32(i + 1), uint32(at)}) {
				continue
			}
			m := good.Crash(nil)
			edit(t, m, path, func(b []byte) []byte { b[at]++; return b })
			l, err := Salvage(on(m))
			must.Do(t, err)
			var lost []uint64
			for _, w := range want {
				var e raft.Log
				if err := l.GetLog(w.Index, &e); errors.Is(err, ErrDamaged) {
					lost = append(lost, w.Index)
				} else if err != nil || !reflect.DeepEqual(&e, w) {
					t.Errorf("%s at %d: entry %d is %+v, %v", path, at, w.Index, e, err)
				}
			}
			got = append(got, fmt.Sprint(lost))
		}
	}
	lost := []string{"[2]", "[3 4]", "[5 6]", "[7 8]", "[9 10]",
		"[2 3 4 5 6 7 8 9 10]", "[2 3 4 5 6 7 8 9 10]", // nobody knows how far the end was cut
		"[11 12]", "[]", "[13 14]"}
	if !slices.Equal(got, lost) {
		t.Errorf("lost entries:\n got %v\nwant %v", got, lost)
	}
}

func TestSalvageNeedsNoHead(t *testing.T) {
	m, _, want := killed(t)
	must.Do(t, m.Remove(testHead))
	l, err := Salvage(on(m))
	must.Do(t, err)
	wantOneOf(t, l, want)
}

// TestLostCut loses everything from a cut on, after Close and a power cut.
func TestLostCut(t *testing.T) {
	m := newDisk()
	l := open(t, on(m))
	fill(t, l, 1)
	cut := l.last.end().offset
	must.Do(t, errors.Join(l.DeleteRange(2, 2), l.StoreLogs(entries(2, 1, 2)), l.Close()))
	m = m.Crash(nil)
	edit(t, m, pathOf(testDir, segmentName, 1), func(b []byte) []byte { return b[:cut] })
	l, err := Salvage(on(m))
	must.Do(t, err)
	if err := l.GetLog(2, new(raft.Log)); !errors.Is(err, ErrDamaged) {
		t.Errorf("the replaced entry: %v", err)
	}
}

// FuzzOpen opens any segment, after it has corrected the checksums of its headers. A log that opens
// must take entries and open again.
func FuzzOpen(f *testing.F) {
	good, files, _ := killed(f)
	head, _ := good.Bytes(testHead)
	segment, _ := good.Bytes(files[0])
	f.Add(segment, head[recentMark:][:markSize])
	f.Fuzz(func(t *testing.T, b, mark []byte) {
		b, m := slices.Clone(b), newDisk()
		m.SetBytes(testHead, head)
		edit(t, m, testHead, func(h []byte) []byte { copy(h[recentMark+1:], mark); return h })
		for at, previous := 0, uint32(0); at < len(b); at += alignment {
			if h := b[at:]; claims(h, place{1, uint32(at)}) {
				le.PutUint32(h[4:], previous)
				previous = le.Uint32(head[8:]) ^ checksum(0, h[4:headerSize])
				le.PutUint32(h, previous)
			}
		}
		m.SetBytes(files[0], b)
		if l, err := Salvage(on(m)); err == nil {
			_, _ = content(l)
		}
		l, err := Open(on(m))
		if err != nil {
			return
		}
		before, err := content(l)
		must.Do(t, err)
		_, last := l.bounds()
		must.Do(t, l.StoreLogs(entries(last+1, 1, 9)))
		wantOneOf(t, open(t, on(m)), append(before, entries(last+1, 1, 9)...))
	})
}
