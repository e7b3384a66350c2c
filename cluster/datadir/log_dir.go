package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/cantus-bus/cantus/internal/vfs"
)

// raft/ may be on another disk than the rest of the data folder: it may be a link or a mount point.
// So every tool finds it without the node's configuration.

// makeRaftDir creates raft/ if it does not exist, and checks that it is in LogDir if that is set.
func (p *Place) makeRaftDir() error {
	path := filepath.Join(p.Dir, RaftDir)
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) ||
		p.LogDir != "" && !sameFile(p.LogDir, path) && isRestored(path) {
		if err := p.createRaftDir(path); err != nil {
			return fmt.Errorf("make the folder of the raft log: %w", err)
		}
	}
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return fmt.Errorf("find the raft log: %s: %w: mount its disk; if that is lost, remove the link",
			path, err)
	}
	if p.LogDir != "" && !sameFile(p.LogDir, target) && !sameFile(p.LogDir, filepath.Dir(target)) {
		return fmt.Errorf("log.dir is %s, but the raft log is in %s: move that folder into %[1]s and make %[3]s a link to it, or unset log.dir",
			p.LogDir, target, path)
	}
	return p.claim(path)
}

// ownerFile is in a raft/ that is a link. It has the path of the data folder that used it last.
const ownerFile = "OWNER"

// claim returns an error if raft/ is a link to the log of another data folder, as in a copy of it.
func (p *Place) claim(path string) error {
	if _, err := os.Readlink(path); err != nil {
		return nil
	}
	b, _ := os.ReadFile(filepath.Join(path, ownerFile)) // without it there is no owner
	switch owner := string(b); {
	case sameFile(owner, p.Dir):
		return nil
	case owner != "" && sameFile(filepath.Join(owner, RaftDir), path):
		return fmt.Errorf("%s is a link to the raft log of data folder %s: if this folder replaces that one, remove the link there",
			path, owner)
	}
	own, err := filepath.Abs(p.Dir)
	if err != nil {
		return err
	}
	return vfs.Replace(p.FS, filepath.Join(path, ownerFile), []byte(own))
}

// createRaftDir creates raft/. In LogDir it gets a new name, so that a node never takes the log of
// another node, or that of a data folder that was emptied.
func (p *Place) createRaftDir(path string) error {
	if p.LogDir == "" {
		return os.Mkdir(path, 0o700)
	}
	parent, err := filepath.Abs(p.LogDir)
	if err != nil {
		return err
	}
	moved := filepath.Join(parent, RaftDir)
	if id, _ := ReadIdentity(p.FS, p.Dir); id.HasLog && isFolder(p.FS, moved) {
		return fmt.Errorf("%s is missing: if %s is the log of this node, run \"ln -sT %[2]s %[1]s\"; otherwise rename it",
			path, moved)
	}
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return err
	}
	target, err := os.MkdirTemp(parent, RaftDir+"-")
	if err != nil {
		return err
	}
	// If a crash loses the term of a restored node here, the node takes it from its snapshot.
	if term, err := os.ReadFile(filepath.Join(path, StableFile)); err == nil {
		if err := vfs.Replace(p.FS, filepath.Join(target, StableFile), term); err != nil {
			return err
		}
	}
	if err := errors.Join(p.FS.SyncDir(parent), p.FS.SyncDir(filepath.Dir(parent))); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(path), os.Symlink(target, path), p.FS.SyncDir(p.Dir))
}

// isRestored reports whether raft/ is as a restore leaves it: a plain folder with only the term.
func isRestored(path string) bool {
	_, notLink := os.Readlink(path)
	files, _ := os.ReadDir(path)
	return notLink != nil && len(files) == 1 && files[0].Name() == StableFile
}

func sameFile(a, b string) bool {
	x, err1 := os.Stat(a)
	y, err2 := os.Stat(b)
	return err1 == nil && err2 == nil && os.SameFile(x, y)
}

// moveRaft moves the files of raft/ aside. If they are on another disk, they go to a folder within
// raft/.
func (p *Place) moveRaft(aside string) error {
	from := filepath.Join(p.Dir, RaftDir)
	err := moveFiles(p.FS, from, filepath.Join(p.Dir, aside, RaftDir), "")
	if errors.Is(err, syscall.EXDEV) {
		err = moveFiles(p.FS, from, filepath.Join(from, aside), "")
	}
	return errors.Join(err, p.claim(from))
}
