package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/cantus-bus/cantus/internal/vfs"
)

// errWrongHash means that a file has the expected size but other bytes.
var errWrongHash = errors.New("the file does not have the expected hash")

func (m *maker) path(f File) string { return filepath.Join(m.files, f.SHA256) }

// advance reports that n more bytes of the round are in the folder.
func (m *maker) advance(n int64) {
	m.done += n
	if m.o.Progress != nil {
		m.o.Progress(m.done, m.total)
	}
}

// writeManifest writes the manifest of the snapshot, which came with the list of files.
func (m *maker) writeManifest(f File, manifest []byte) error {
	m.advance(f.Size)
	m.result.FetchedBytes += f.Size
	return vfs.Replace(m.fs, m.path(f), manifest)
}

// fetch fetches a file unless the folder has it. It continues where an earlier attempt has stopped.
//
// A damaged file stays in the folder until the correct one replaces it.
func (m *maker) fetch(ctx context.Context, f File) error {
	here, err := m.has(ctx, f)
	if here || err != nil {
		return err
	}
	before := m.done
	resumed, err := m.fetchPart(ctx, f)
	if resumed && errors.Is(err, errWrongHash) {
		// The wrong bytes may be from the earlier attempt. Fetch the whole file.
		m.done = before
		_, err = m.fetchPart(ctx, f)
	}
	return err
}

// has reports whether the folder has the file, undamaged. It reads a file once per call of Make,
// since the disk may have damaged the file after it was fetched.
func (m *maker) has(ctx context.Context, f File) (bool, error) {
	if !m.checked[f.SHA256] {
		sum, err := hashFile(ctx, m.fs, m.path(f))
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return false, nil
		case ctx.Err() != nil:
			return false, ctx.Err()
		case err != nil || sum != f.SHA256: // a file that cannot be read counts as damaged
			m.result.ReplacedFiles++
			return false, nil
		}
		m.checked[f.SHA256] = true
	}
	m.advance(f.Size)
	return true, nil
}

// hashFile returns the SHA-256 of a file, hexadecimal.
func hashFile(ctx context.Context, fsys vfs.FS, path string) (string, error) {
	f, err := fsys.Open(path)
	if err != nil {
		return "", err
	}
	h := sha256.New()
	size, err := f.Size()
	if err == nil {
		_, err = io.Copy(h, &contextReader{ctx, io.NewSectionReader(f, 0, size)})
	}
	return hex.EncodeToString(h.Sum(nil)), errors.Join(err, f.Close())
}

// fetchPart fetches the bytes that the part file lacks, checks the hash of the whole file, and
// renames it. If the hash is wrong, it removes the part file. resumed reports whether an earlier
// attempt had left bytes.
func (m *maker) fetchPart(ctx context.Context, f File) (resumed bool, err error) {
	part := m.path(f) + partSuffix
	file, err := m.fs.OpenAppend(part)
	if err != nil {
		return false, err
	}
	h := sha256.New()
	have, err := m.hashPart(file, h, f.Size)
	if err == nil {
		err = m.download(ctx, f, file, h, have)
	}
	if err == nil {
		err = file.Sync()
	}
	err = errors.Join(err, file.Close())
	if err == nil && hex.EncodeToString(h.Sum(nil)) != f.SHA256 {
		err = errors.Join(fmt.Errorf("file %s: %w", f.SHA256, errWrongHash), m.fs.Remove(part))
	}
	if err != nil {
		return have > 0, err
	}
	if err := m.fs.Rename(part, m.path(f)); err != nil {
		return have > 0, err
	}
	m.checked[f.SHA256] = true
	return have > 0, m.fs.SyncDir(m.files)
}

// hashPart hashes the bytes in a part file and returns their number. If there are more than size,
// the hash will be wrong.
func (m *maker) hashPart(file vfs.File, h hash.Hash, size int64) (have int64, err error) {
	if have, err = file.Size(); err != nil {
		return 0, err
	}
	_, err = io.Copy(h, io.NewSectionReader(file, 0, have))
	m.advance(min(have, size))
	return have, err
}

// download fetches the bytes of f from offset have on, appends them to file, and hashes them.
func (m *maker) download(ctx context.Context, f File, file vfs.File, h hash.Hash,
	have int64) error {
	if have >= f.Size {
		return nil
	}
	var sum [sha256.Size]byte
	if _, err := hex.Decode(sum[:], []byte(f.SHA256)); err != nil {
		return err
	}
	r, err := m.o.Source.Open(ctx, sum, have)
	if err != nil {
		return filesGone(err)
	}
	defer r.Close()
	count := counter(func(n int64) {
		m.result.FetchedBytes += n
		m.advance(n)
	})
	n, err := io.Copy(io.MultiWriter(file, h, count), io.LimitReader(r, f.Size-have))
	if err == nil && n < f.Size-have {
		err = io.ErrUnexpectedEOF
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = fmt.Errorf("%w: the node has stopped, or has found damage in the file: "+
			"its log says which", err)
	}
	if err != nil {
		return fmt.Errorf("fetch file %s: after %d of %d bytes: %w", f.SHA256, have+n, f.Size, err)
	}
	return nil
}

// counter is a writer that calls a function with the number of bytes written.
type counter func(n int64)

func (c counter) Write(b []byte) (int, error) {
	c(int64(len(b)))
	return len(b), nil
}

// contextReader reads from r until ctx ends.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

func (r *contextReader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.r.Read(b)
}
