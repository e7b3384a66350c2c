package nemesis

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cantus-bus/cantus/internal/pause"
	"github.com/cantus-bus/cantus/jepsen/node"
)

// repairWait is the time that a damaged node has to recover by itself. Then it gets an empty disk.
const repairWait = 15 * time.Second

// damageFault returns a fault that kills a node, damages its files, and starts it again.
func damageFault(name, description string, damage func(*attack, *node.Node) (string, error)) Fault {
	return Fault{Name: name, About: description, aims: []aim{leader, follower},
		inject: func(a *attack) (*activeFault, error) {
			n := a.targets[0]
			if !a.lockData() {
				return nil, nil
			}
			n.Kill()
			n.SetDiskFaulty(true)
			n.SetDamaged()
			id := n.ID()
			detail, err := damage(a, n)
			err = errors.Join(err, n.Start())
			return &activeFault{targets: a.targets, detail: detail,
				heal: func(ctx context.Context) error {
					return a.recoverNode(ctx, n, id)
				}}, err
		}}
}

// recoverNode waits until a damaged node is healthy again. If the node found the damage and
// rejoined under a new id, it stays as it is. Otherwise it may have lost synced data without
// noticing, so it is replaced.
func (a *attack) recoverNode(ctx context.Context, n *node.Node, id string) error {
	waiting, cancel := context.WithTimeout(ctx, repairWait)
	defer cancel()
	if n.WaitReady(waiting) == nil {
		// Give the node time to read its files, repair them, or find the damage.
		pause.For(a.ctx, pause.About(a.r, time.Second))
	}
	n.SetDiskFaulty(false)
	if now := n.ID(); now != id && n.WaitReady(waiting) == nil {
		return errors.Join(a.cluster().Adopt(ctx, n, id), removeDamaged(n))
	}
	n.Kill()
	return a.cluster().Replace(ctx, n)
}

// removeDamaged removes the damaged files that a node has moved aside, since the disks are small.
func removeDamaged(n *node.Node) (err error) {
	// Glob fails only for a bad pattern.
	dirs, _ := filepath.Glob(filepath.Join(n.Disk.Path(), "damaged-*"))
	for _, dir := range dirs {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	return err
}

// raftFolder holds the log, the term and the vote of a node.
const raftFolder = "raft"

// flipRaftFault damages a file that a running node has open. The node may exit at
// once, or find the damage at the next start.
func flipRaftFault() Fault {
	return Fault{Name: "flip-raft",
		About: "one bit is flipped in the log, term or vote of a running node, which is killed afterwards",
		aims:  []aim{leader, follower},
		inject: func(a *attack) (*activeFault, error) {
			if !a.lockData() {
				return nil, nil
			}
			n := a.targets[0]
			path, err := a.chooseFileIn(n, raftFolder, func(name string) bool {
				return strings.HasSuffix(name, ".db") || strings.HasSuffix(name, ".seg")
			})
			if err != nil || path == "" {
				return nil, err
			}
			n.SetDiskFaulty(true)
			n.SetDamaged()
			id := n.ID()
			detail, err := flip(a.r, n.Disk.Path(), path)
			return &activeFault{targets: a.targets, detail: detail,
				heal: func(ctx context.Context) error {
					n.Kill()
					return errors.Join(n.Start(), a.recoverNode(ctx, n, id))
				}}, err
		}}
}

// chooseAnyFile chooses a file of a node's data folder.
func (a *attack) chooseAnyFile(n *node.Node) (path string, err error) {
	list, err := files(n.Disk.Path())
	if err != nil {
		return "", fmt.Errorf("find a file to damage: %w", err)
	}
	if path = a.chooseFile(n.Disk.Path(), list); path == "" {
		return "", fmt.Errorf("%s has no file to damage", n.Disk.Path())
	}
	return path, nil
}

func bitFlipFault() Fault {
	return damageFault("bit-flip",
		"one bit is flipped in any file of a node that is down",
		func(a *attack, n *node.Node) (string, error) {
			path, err := a.chooseAnyFile(n)
			if err != nil {
				return "", err
			}
			return flip(a.r, n.Disk.Path(), path)
		})
}

func tornFault() Fault {
	return damageFault("torn",
		"the end of any file of a node that is down is cut off or zeroed, or the file is removed",
		func(a *attack, n *node.Node) (string, error) {
			path, err := a.chooseAnyFile(n)
			if err != nil {
				return "", err
			}
			return tear(a.r, n.Disk.Path(), path)
		})
}

func replaceFault() Fault {
	return Fault{Name: "replace", About: "one node loses its disk and comes back under a new id",
		aims: []aim{leader, follower}, inject: func(a *attack) (*activeFault, error) {
			if !a.lockData() {
				return nil, nil
			}
			a.targets[0].Kill()
			return &activeFault{targets: a.targets, heal: func(ctx context.Context) error {
				return a.cluster().Replace(ctx, a.targets[0])
			}}, nil
		}}
}
