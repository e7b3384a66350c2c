package lz4enc

import (
	"bytes"
	"math/rand"
	"testing"

	"github.com/pierrec/lz4/v4"
	"golang.org/x/sys/unix"
)

// sample returns bytes in which noise and repeats take turns.
func sample(r *rand.Rand, size int) []byte {
	b, noiseBits, repeatBits := []byte{0}, 1+r.Intn(11), 1+r.Intn(11)
	for len(b) < size {
		noise := make([]byte, r.Intn(2<<r.Intn(noiseBits)))
		r.Read(noise)
		b = append(b, noise...)
		for n, back := r.Intn(2<<r.Intn(repeatBits)), 1+r.Intn(len(b)); n > 0; n-- {
			b = append(b, b[len(b)-back])
		}
	}
	return b[:size]
}

// fenced returns memory between two pages that cannot be touched.
func fenced(t *testing.T, size int) []byte {
	page := unix.Getpagesize()
	b, err := unix.Mmap(-1, 0, size+2*page, unix.PROT_NONE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Munmap(b) })
	inner := b[page : page+size]
	if err := unix.Mprotect(inner, unix.PROT_READ|unix.PROT_WRITE); err != nil {
		t.Fatal(err)
	}
	return inner
}

func compareWithGo(t *testing.T, src, dst []byte) {
	var a, b Encoder
	want := make([]byte, len(dst))
	wantN, wantDone := putMatchesGo(&a, src, want)
	n, done := putMatches(&b, src, dst)
	if n != wantN || done != wantDone || a != b || n > 0 && !bytes.Equal(dst[:n], want[:n]) {
		t.Fatalf("%d of %d bytes are encoded as %d; Go encodes %d as %d other ones", done, len(src),
			n, wantDone, wantN)
	}
}

func TestAssemblyEqualsGoAndStaysInBounds(t *testing.T) {
	r, in, out := rand.New(rand.NewSource(1)), fenced(t, 1<<19), fenced(t, 1<<19)
	for i := range 4000 {
		raw := sample(r, r.Intn(2<<(i%18)))
		for _, src := range [][]byte{in[:len(raw)], in[len(in)-len(raw):]} {
			copy(src, raw)
			compareWithGo(t, src, out[len(out)-lz4.CompressBlockBound(len(raw)):])
		}
	}
}

// FuzzEncode checks that a block decodes to its input, and depends neither on earlier blocks nor on
// the processor.
func FuzzEncode(f *testing.F) {
	r := rand.New(rand.NewSource(1))
	for i := range 300 {
		f.Add(sample(r, r.Intn(2<<(i%18))))
	}
	var used Encoder
	f.Fuzz(func(t *testing.T, raw []byte) {
		compareWithGo(t, raw, make([]byte, lz4.CompressBlockBound(len(raw))))
		compress := func(c *Encoder) []byte {
			out := make([]byte, lz4.CompressBlockBound(len(raw)))
			return out[:c.Encode(raw, out)]
		}
		stored, got := compress(&used), make([]byte, len(raw))
		if !bytes.Equal(stored, compress(new(Encoder))) {
			t.Fatal("a new Encoder returns other bytes")
		}
		if len(stored) == 0 || len(raw) == 0 {
			return
		}
		n, err := lz4.UncompressBlock(stored, got)
		if err != nil || !bytes.Equal(got[:n], raw) {
			t.Fatalf("%d bytes decode to %d others: %v", len(raw), n, err)
		}
	})
}
