package raftlog

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/cantus-bus/cantus/cluster/raftlog/boltstore"
	"github.com/cantus-bus/cantus/internal/must"
)

// changedStore is a store that changes what is read from it. Stored data stays as it is.
type changedStore struct {
	*raft.InmemStore
	change func(*raft.Log)
	value  func(b []byte) []byte
}

func (s changedStore) GetLog(index uint64, l *raft.Log) error {
	err := s.InmemStore.GetLog(index, l)
	if err == nil {
		l.Data = append([]byte(nil), l.Data...)
		l.Extensions = append([]byte(nil), l.Extensions...)
		s.change(l)
	}
	return err
}

func (s changedStore) Get(key []byte) ([]byte, error) {
	b, err := s.InmemStore.Get(key)
	if err == nil {
		b = s.value(append([]byte(nil), b...))
	}
	return b, err
}

// TestCheckedLogs checks that an entry is read as it was stored, and that a damaged one is not
// read.
func TestCheckedLogs(t *testing.T) {
	mem := raft.NewInmemStore()
	want := &raft.Log{Index: 7, Term: 3, Type: raft.LogCommand, Data: []byte("data")}
	must.Do(t, checkedLogs{mem}.StoreLogs([]*raft.Log{want,
		{Index: 8, Term: 3, Type: raft.LogNoop}}))
	if want.Extensions != nil {
		t.Error("the caller's entry was changed")
	}
	must.Do(t, mem.StoreLog(&raft.Log{Index: 9, Term: 3,
		Data: []byte("stored without a checksum")}))
	for i, data := range map[uint64]string{7: "data", 8: "", 9: "stored without a checksum"} {
		var l raft.Log
		must.Do(t, checkedLogs{mem}.GetLog(i, &l))
		if l.Index != i || l.Term != 3 || string(l.Data) != data || len(l.Extensions) > 0 {
			t.Errorf("entry %d is %+v", i, l)
		}
	}
	for name, change := range map[string]func(*raft.Log){
		"index":              func(l *raft.Log) { l.Index ^= 4 },
		"term":               func(l *raft.Log) { l.Term ^= 1 << 40 },
		"type":               func(l *raft.Log) { l.Type ^= 1 },
		"data":               func(l *raft.Log) { l.Data[2] ^= 16 },
		"length of data":     func(l *raft.Log) { l.Data = l.Data[:3] },
		"checksum":           func(l *raft.Log) { l.Extensions[3] ^= 1 },
		"length of checksum": func(l *raft.Log) { l.Extensions = l.Extensions[:2] },
	} {
		err := checkedLogs{changedStore{InmemStore: mem, change: change}}.GetLog(7, new(raft.Log))
		if err == nil || !strings.Contains(err.Error(), "entry 7") {
			t.Errorf("changed %s: got %v, want an error about entry 7", name, err)
		}
	}
}

// TestCheckedStable does the same for a term and a vote.
func TestCheckedStable(t *testing.T) {
	mem := raft.NewInmemStore()
	s := checkedStable{mem}
	key, who := []byte("CurrentTerm"), []byte("LastVoteCand")
	must.Do(t, s.SetUint64(key, 1<<33+5))
	must.Do(t, s.Set(who, []byte("somebody")))
	n, err1 := s.GetUint64(key)
	b, err2 := s.Get(who)
	if n != 1<<33+5 || string(b) != "somebody" || err1 != nil || err2 != nil {
		t.Fatalf("%d, %q: %v, %v", n, b, err1, err2)
	}
	for at := range 16 * 8 {
		bad := checkedStable{changedStore{InmemStore: mem, value: func(b []byte) []byte {
			b[at/8] ^= 1 << (at % 8)
			return b
		}}}
		if n, err := bad.GetUint64(key); err == nil {
			t.Fatalf("with bit %d changed, the term is read as %d", at, n)
		}
		if b, err := bad.Get(who); err == nil && at < 64 {
			t.Fatalf("with bit %d changed, the vote is read as %q", at, b)
		}
	}
	must.Do(t, mem.Set(who, []byte("stored without a checksum")))
	if b, err := s.Get(who); err != nil || string(b) != "stored without a checksum" {
		t.Errorf("%q, %v", b, err)
	}
	if _, err := s.Get([]byte("nothing")); err == nil || err.Error() != ErrNoKey {
		t.Errorf("unknown key: got %v, want %s", err, ErrNoKey)
	}
}

// TestStoresHaveChecksums checks that the stores that Open returns add checksums.
func TestStoresHaveChecksums(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir, Bolt, quiet)
	must.Do(t, err)
	must.Do(t, s.Logs.StoreLog(&raft.Log{Index: 1, Term: 1, Data: []byte("x")}))
	must.Do(t, s.Stable.SetUint64([]byte("CurrentTerm"), 9))
	_, err = s.Stable.GetUint64([]byte("none"))
	if err == nil || err.Error() != ErrNoKey {
		t.Errorf("unknown key: got %v, want %s", err, ErrNoKey)
	}
	must.Do(t, s.Close())
	bare, err := boltstore.Open(filepath.Join(dir, "log.db"), 0)
	must.Do(t, err)
	var l raft.Log
	must.Do(t, bare.GetLog(1, &l))
	must.Do(t, bare.Close())
	if len(l.Extensions) != 4 {
		t.Errorf("the entry has no checksum: %+v", l)
	}
}
