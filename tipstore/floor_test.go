package tipstore

import (
	"bytes"
	"testing"
)

// floorWriter returns a writer and a function that appends a message which fills a whole chunk.
func floorWriter(t *testing.T) (w *writer, fill func()) {
	w = newWriter(t, Options{
		ChunkBytes:     minChunkBytes,
		SizeBytes:      MinChunks * minChunkBytes,
		OverflowChunks: 3,
	})
	return w, func() {
		w.add("a/b", minChunkBytes-100)
		w.flush(1, 1)
		w.publish()
	}
}

func (w *writer) wantBounds(first, last uint64) {
	w.t.Helper()
	if a, b := w.store.Bounds(); a != first || b != last {
		w.t.Fatalf("the tip holds %d to %d, want %d to %d", a, b, first, last)
	}
	if err := w.store.Check(); err != nil {
		w.t.Fatal(err)
	}
}

// TestFloorHoldsOpenMessages checks that messages which cannot be archived yet stay, however far
// the ring grows beyond its size, and that they leave it once they are archived.
func TestFloorHoldsOpenMessages(t *testing.T) {
	w, fill := floorWriter(t)
	w.store.SetFloor(0)
	for range 50 {
		fill()
	}
	w.wantBounds(1, 50)
	r := w.newReader(1, "**")
	if err := w.read(r, Limit{}); err != nil {
		t.Fatal(err)
	}
	r.view.Release()
	if held := w.store.Stats().HeldChunks; held != 50-MinChunks {
		t.Errorf("%d chunks held, want %d", held, 50-MinChunks)
	}
	w.store.SetFloor(40)
	fill()
	w.wantBounds(41, 51)
	w.store.SetFloor(51)
	fill()
	w.wantBounds(53-MinChunks, 52)
	if n := w.store.Stats(); n.FloorWaits != 0 || n.HeldChunks != 0 {
		t.Errorf("%d waits, %d chunks held", n.FloorWaits, n.HeldChunks)
	}
}

// TestFloorMakesAppendWait fills the ring and the overflow chunks with sealed messages. The next
// Append must wait for the floor.
func TestFloorMakesAppendWait(t *testing.T) {
	w, fill := floorWriter(t)
	w.store.SetFloor(0)
	for seq := uint64(1); seq <= MinChunks+3; seq++ {
		fill()
		w.store.SetSealed(seq)
	}
	if n := w.store.Stats().FloorWaits; n != 0 || w.store.Blocked() {
		t.Fatalf("%d waits before the ring was full", n)
	}
	w.store.SetFloor(0) // wakes the writer although nothing has changed
	done := make(chan struct{})
	go func() { defer close(done); fill() }()
	for w.store.Stats().FloorWaits == 0 || !w.store.Blocked() {
		select {
		case <-done:
			t.Fatal("Append did not wait for the floor")
		default:
		}
	}
	w.store.SetFloor(1)
	<-done
	if w.store.Blocked() {
		t.Error("the store is still blocked")
	}
	w.wantBounds(2, MinChunks+4)
	w.store.SetFloor(NoFloor)
	fill()
	w.wantBounds(6, MinChunks+5)
}

// TestArchivingTakesNoSpareChunks pins more chunks than there are spare ones.
func TestArchivingTakesNoSpareChunks(t *testing.T) {
	w, fill := floorWriter(t)
	w.store.SetFloor(0)
	for range 3 * MinChunks {
		fill()
	}
	read := func(next uint64, l Limit) *View {
		r := w.newReader(next, "**")
		if err := w.read(r, l); err != nil {
			t.Fatal(err)
		}
		return r.view
	}
	archiver := read(1, Limit{Count: 2 * MinChunks, Archiving: true})
	reader := read(1, Limit{Count: MinChunks})
	if n := w.store.Stats().Copied; n != 0 {
		t.Errorf("%d reads have got a copy", n)
	}
	if read(MinChunks+1, Limit{Count: 1}); w.store.Stats().Copied != 1 {
		t.Error("readers have pinned more than the spare chunks")
	}
	reader.Release()

	// The bytes stay even if the floor does not.
	want := bytes.Join(archiver.Parts, nil)
	w.store.SetFloor(NoFloor)
	for range 6 * MinChunks {
		fill()
	}
	if !bytes.Equal(bytes.Join(archiver.Parts, nil), want) {
		t.Error("the archiver's bytes have changed")
	}
	archiver.Release()
	if fill(); len(w.store.ring.parked) > 0 {
		t.Errorf("%d chunks are still parked", len(w.store.ring.parked))
	}
}
