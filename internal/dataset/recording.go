package dataset

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
)

// Recording is a recorded stream that can be read several times.
type Recording struct {
	// Name is the path of the file, or says that it is the sample.
	Name string
	open func() (content io.ReadCloser, size int64, err error)
}

// Sample returns the built-in sample; see OpenSample.
func Sample() Recording {
	return Recording{sampleName, func() (io.ReadCloser, int64, error) {
		return io.NopCloser(bytes.NewReader(sample)), int64(len(sample)), nil
	}}
}

// File returns the recording in a file. It does not open the file. A pipe can be read only once, so
// its content is then kept in memory.
func File(path string) Recording {
	whole := sync.OnceValues(func() ([]byte, error) { return os.ReadFile(path) })
	return Recording{path, func() (io.ReadCloser, int64, error) {
		if info, err := os.Stat(path); err == nil && info.Mode()&os.ModeNamedPipe == 0 {
			f, err := os.Open(path)
			return f, info.Size(), err
		}
		content, err := whole()
		return io.NopCloser(bytes.NewReader(content)), int64(len(content)), err
	}}
}

// Each calls visit for each row, and now and then progress with the bytes of the file. It is
// stricter than a Reader: there must be rows, and the last line must have its end. All errors about
// the content have the name and the line, also those of visit.
func (r Recording) Each(ctx context.Context, progress func(read, size int64),
	visit func(Row) error) error {
	content, size, err := r.open()
	if err != nil {
		return fmt.Errorf("read dataset: %w", err)
	}
	defer content.Close()
	counted := &countingReader{ctx: ctx, r: content, size: size, progress: progress}
	rows, err := newReader(r.Name, counted, func(text io.Reader) io.Reader {
		return &wholeLines{r: text}
	})
	if err != nil {
		return err
	}
	return rows.each(visit)
}

func (r *Reader) each(visit func(Row) error) error {
	for {
		row, err := r.Next()
		switch {
		case err == io.EOF && r.row == 0:
			return r.fail("there are no messages after the header line")
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		}
		if err := visit(row); err != nil {
			return r.fail("%w", err)
		}
	}
}

// countingReader reports how much was read. It fails when its context ends.
type countingReader struct {
	ctx        context.Context
	r          io.Reader
	read, size int64
	progress   func(read, size int64)
}

// Read implements io.Reader.
func (c *countingReader) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := c.r.Read(p)
	c.read += int64(n)
	c.progress(min(c.read, c.size), c.size)
	return n, err
}

var (
	errCutLine = errors.New("the file is cut in this line: copy it again, or end the line")
	errCutGzip = errors.New("the compressed file is cut: copy it again")
)

// wholeLines fails if a text ends inside a line. It leaves the first line to the check of the
// header, which knows better what is wrong with a file that is no recording.
type wholeLines struct {
	r          io.Reader
	pastHeader bool
	inLine     bool
}

// Read implements io.Reader.
func (w *wholeLines) Read(p []byte) (int, error) {
	n, err := w.r.Read(p)
	if n > 0 {
		w.pastHeader = w.pastHeader || bytes.IndexByte(p[:n], '\n') >= 0
		w.inLine = p[n-1] != '\n'
	}
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		err = errCutGzip
	case err == io.EOF && w.pastHeader && w.inLine:
		err = errCutLine
	}
	return n, err
}
