package subtree

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/vfs"
)

// listPlan has the store of each topic that fillWindow uses.
type listPlan [5]int

func (p listPlan) Stores() int             { return slices.Max(p[:]) + 1 }
func (p listPlan) StoreOf(name string) int { return p[name[len(name)-1]-'0'] }

// fillWindow adds a window with n messages of about 1 KiB on one partition. The volumes of its five
// topics differ widely.
func (s *stream) fillWindow(tb tester, r *rand.Rand, n int) Window {
	for range n {
		payload := make([]byte, r.Intn(2000))
		if r.Intn(300) == 0 {
			payload = make([]byte, 70_000)
		}
		r.Read(payload[:len(payload)/8])
		s.add(tb, fmt.Sprint("a/b/", r.Intn(1+r.Intn(5))), payload)
	}
	return s.cut()
}

func (s *stream) planned(p listPlan) []PartitionPlan {
	return []PartitionPlan{{s.partitions()[0], p}}
}

func (s *stream) generation(number, first, last uint64, f Format, p listPlan) Generation {
	return Generation{Number: number, FirstWindow: first, LastWindow: last, Format: f,
		Plans: s.planned(p), WindowEnds: s.cuts[first-1 : last]}
}

// TestCopyingChangesNoByte writes a generation from files with any formats and plans, and from
// windows of Format1, of which nothing is copied.
func TestCopyingChangesNoByte(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, r := newStream(), rand.New(rand.NewSource(rapid.Int64().Draw(t, "seed")))
		st := mustOpen(t, vfs.NewMem(), s, Options{})
		oracle := mustOpen(t, vfs.NewMem(), s, Options{})
		usual := []listPlan{{}, {0, 0, 1, 1, 2}, {1, 0, 2, 0, 3}}[r.Intn(3)]
		layout := func() (Format, listPlan) {
			p := usual
			if r.Intn(4) == 0 {
				p[r.Intn(len(p))] = r.Intn(4)
			}
			return min(Format(r.Intn(10)), Format2), p
		}
		n := rapid.Uint64Range(1, 7).Draw(t, "windows")
		for range n {
			w := s.fillWindow(t, r, []int{1, 15, 40, 300, 300, 400}[r.Intn(6)])
			mustSeal(t, oracle, s, w)
			f, p := layout()
			w.Format, w.Plans = f, s.planned(p)
			mustSeal(t, st, s, w)
			if files := st.Files(); r.Intn(3) == 0 {
				f, p := layout()
				first := files[r.Intn(len(files))].FirstWindow
				mustRewrite(t, st, s.generation(w.Number, first, w.Number, f, p))
			}
		}
		f, p := layout()
		mustRewrite(t, st, s.generation(n+1, 1, n, f, p))
		mustRewrite(t, oracle, s.generation(n+1, 1, n, f, p))
		if got, want := st.Files(), oracle.Files(); !slices.Equal(got, want) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
		fs := mustFilters(t, "a/b/1", "a/b/4")
		got, err := readAll(st, fs, 1, noLimit)
		if err := errors.Join(err, same(got, s.want(fs, 1, s.last()))); err != nil {
			t.Fatal(err)
		}
	})
}

var threeStores = listPlan{0, 1, 2, 2, 2}

// splitWindows returns a Store with windows of so many messages. In Format2 they are split.
func splitWindows(t *testing.T, fs vfs.FS, f Format, sizes ...int) (*Store, *stream) {
	s, r := newStream(), rand.New(rand.NewSource(1))
	st := mustOpen(t, fs, s, Options{})
	for _, n := range sizes {
		w := s.fillWindow(t, r, n)
		if f == Format2 {
			w.Format, w.Plans = f, s.planned(threeStores)
		}
		mustSeal(t, st, s, w)
	}
	return st, s
}

// TestBlocksAreCopied forbids the temporary file in which blocks wait that were compressed again.
func TestBlocksAreCopied(t *testing.T) {
	fs, spilled := vfs.NewMem(), errors.New("a block was spilled")
	st, s := splitWindows(t, fs, Format2, 400, 400, 400)
	fs.SetHook(func(_ vfs.Op, name string) error {
		if strings.Contains(name, ".spill") {
			return spilled
		}
		return nil
	})
	mustRewrite(t, st, s.generation(1, 1, 2, Format2, threeStores))
	ctx, l := context.Background(), &countingLimiter{budget: 1 << 30}
	must.Do(t, st.Rewrite(ctx, s.generation(2, 1, 3, Format2, threeStores), l))
	if int64(l.asked+paceBytes) < st.Files()[0].Size*9/10 {
		t.Errorf("the limiter saw only %d bytes", l.asked)
	}
	must.Do(t, st.Scrub(ctx, nil))
	err := st.Rewrite(ctx, s.generation(3, 1, 3, Format2, listPlan{0, 1, 1, 2, 2}), nil)
	if !errors.Is(err, spilled) {
		t.Errorf("with another plan: %v", err)
	}
}

func TestSpilledBlocksAreLimited(t *testing.T) {
	st, s := splitWindows(t, vfs.NewMem(), Format1, 400, 400, 400)
	l := &countingLimiter{budget: 1 << 30}
	must.Do(t, st.Rewrite(t.Context(), s.generation(1, 1, 3, Format2, threeStores), l))
	if m := st.Files()[0]; int64(l.asked+paceBytes) < int64(m.Bytes)+m.Size*9/10 {
		t.Errorf("the limiter saw %d bytes for %d of records and %d stored", l.asked, m.Bytes, m.Size)
	}
}

func TestDamageIsNotCopied(t *testing.T) {
	fs := vfs.NewMem()
	st, s := splitWindows(t, fs, Format2, 400, 400, 400)
	b, err := fs.Bytes("history/w-2.cnts")
	must.Do(t, err)
	b[len(b)/2] ^= 1
	fs.SetBytes("history/w-2.cnts", b)
	g := s.generation(1, 1, 3, Format2, threeStores)
	err = st.Rewrite(context.Background(), g, nil)
	if d := st.Damaged(); !errors.Is(err, ErrCorrupt) || len(d) != 1 || d[0].File != "w-2.cnts" {
		t.Fatal(err, d)
	}
	w := s.window(2, s.cuts[1])
	w.Format, w.Plans = Format2, g.Plans
	mustSeal(t, st, s, w)
	mustRewrite(t, st, g)
}

// TestFormatsKeepTheirBytes fails if nodes of this build and of an earlier one would write
// different files. Such a change needs a new format and a new cluster version.
func TestFormatsKeepTheirBytes(t *testing.T) {
	for f, want := range map[Format]string{
		Format1: "e4e043a95fa119564599b047094bbcdf3bb18d4b5221f5de",
		Format2: "f995b613fed84ca35bd892eaf94fd2074b46cdcd76a5b54d",
	} {
		st, s := splitWindows(t, vfs.NewMem(), f, 200, 20, 120, 50)
		s.fill(t, rand.New(rand.NewSource(1)), 3000, true)
		w := s.cut()
		w.Format = f
		mustSeal(t, st, s, w)
		files := st.Files()
		mustRewrite(t, st, s.generation(1, 1, 4, f, threeStores))
		got := ""
		for _, m := range append(files, st.Files()[0]) {
			got += fmt.Sprintf("%x", m.SHA256[:4])
		}
		if got != want {
			t.Errorf("the sums of Format%d are %s, want %s", f+1, got, want)
		}
	}
}

func TestSealReportsItsWork(t *testing.T) {
	st, s := splitWindows(t, vfs.NewMem(), Format2)
	w, sum := s.fillWindow(t, rand.New(rand.NewSource(1)), 4000), 0.0
	w.Pace = func(bytes int) error { sum += float64(bytes); return nil }
	mustSeal(t, st, s, w)
	if share := sum / float64(st.Files()[0].Bytes); share < 0.9 || share > 1.1 {
		t.Errorf("Pace got %.2f times the bytes of the window", share)
	}
}

func TestPaceEndsASealAtAnyStep(t *testing.T) {
	fs := vfs.NewMem()
	st, s := splitWindows(t, fs, Format2)
	w, stop := s.fillWindow(t, rand.New(rand.NewSource(1)), 1000), errors.New("stop")
	w.Format, w.Plans = Format2, s.planned(threeStores)
	for steps := 0; ; steps++ {
		left := steps
		w.Pace = func(int) error {
			if left--; left < 0 {
				return stop
			}
			return nil
		}
		err := st.Seal(w, s.runs(w))
		if err == nil && steps > 5 {
			return
		}
		if names, _ := fs.List(st.dir); !errors.Is(err, stop) || len(st.Files()) > 0 ||
			slices.ContainsFunc(names, func(n string) bool { return n[0] == 'w' }) {
			t.Fatalf("after %d steps: %v, and the files %q", steps, err, names)
		}
	}
}

func TestSealWritesSplitPartitionsInSteps(t *testing.T) {
	fs := vfs.NewMem()
	st, s := splitWindows(t, fs, Format2)
	w := s.fillWindow(t, rand.New(rand.NewSource(1)), 12_000)
	writes, inARow := 0, 0
	w.Format, w.Plans = Format2, s.planned(threeStores)
	w.Pace = func(int) error { writes, inARow = writes+inARow, 0; return nil }
	fs.SetHook(func(op vfs.Op, name string) error {
		if op == vfs.OpWrite && strings.HasSuffix(name, ".cnts"+vfs.TempSuffix) {
			if inARow++; inARow > 2 {
				return errors.New("three writes without a call of Pace")
			}
		}
		return nil
	})
	if mustSeal(t, st, s, w); writes < 4 {
		t.Errorf("only %d writes", writes)
	}
}
