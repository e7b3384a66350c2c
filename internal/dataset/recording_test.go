package dataset

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEach(t *testing.T) {
	var rows, read, size int64
	err := Sample().Each(t.Context(), func(r, s int64) { read, size = r, s },
		func(Row) error { rows++; return nil })
	if err != nil || rows != 19_200 || read != size || size != int64(len(sample)) {
		t.Errorf("%d rows, %d of %d bytes, error %v", rows, read, size, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err = Sample().Each(ctx, func(int64, int64) {}, func(Row) error { return nil })
	if !errors.Is(err, context.Canceled) {
		t.Errorf("with a context that has ended: %v", err)
	}
}

func TestEachOfPipe(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	go func() {
		defer w.Close()
		_, _ = w.WriteString(good)
	}()
	pipe, rows := File(fmt.Sprint("/dev/fd/", r.Fd())), 0
	for range 2 {
		err = pipe.Each(t.Context(), func(int64, int64) {}, func(Row) error { rows++; return nil })
	}
	if err != nil || rows != 4 {
		t.Errorf("%d rows in two passes, error %v", rows, err)
	}
}

func TestEachRefuses(t *testing.T) {
	each := func(path string) error {
		return File(path).Each(t.Context(), func(int64, int64) {}, func(Row) error { return nil })
	}
	path := filepath.Join(t.TempDir(), "f.tsv")
	for text, want := range map[string]string{
		"":                             "f.tsv:1: empty",
		"unix_seconds\ttopic\tbytes\n": "f.tsv:1: there are no messages",
		`{"not": "a recording"}`:       "f.tsv:1: expected the header line",
		good + "12\ta/":                "f.tsv:4: the file is cut",
		good + "12\ta/b\t10":           "f.tsv:4: the file is cut",
		string(sample[:len(sample)-3]): "f.tsv:19202: the compressed file is cut",
		string(sample[:5000]):          "the compressed file is cut",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := each(path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60q: error %v, want one with %q", text, err, want)
		}
	}
	if err := each(t.TempDir()); err == nil || !strings.Contains(err.Error(), "is a directory") {
		t.Errorf("a folder: %v", err)
	}
}
