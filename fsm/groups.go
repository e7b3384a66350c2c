package fsm

import (
	"bufio"
	"io"

	"github.com/cantus-bus/cantus/fsm/groups"
	"github.com/cantus-bus/cantus/internal/group"
	"github.com/cantus-bus/cantus/internal/record"
)

var groupCodes = [...]Code{
	groups.Done:        OK,
	groups.Late:        Late,
	groups.Unknown:     UnknownGroup,
	groups.Mismatch:    Mismatch,
	groups.Full:        TooManyGroups,
	groups.NotRetained: NotRetained,
}

// applyGroupBatch carries out a command for a group. It publishes the records of the batch only if
// the whole command succeeds.
func (m *Machine) applyGroupBatch(b record.Batch, h *record.BatchHeader, r *Result) {
	c, err := group.DecodeCommand(b.Command())
	if err != nil || m.life.version < groupVersion ||
		c.Op == group.Rewind && m.life.version < rewindVersion ||
		h.Count > 0 && c.Op != group.Settle && c.Op != group.Bury {
		r.Code = Invalid
		return
	}
	s := groups.Stream{First: firstSeq(m.windows.sealed), Last: m.seq, Now: m.now,
		Prepare: func() bool { return m.namesValid(b, h, r) && m.intern(b, r) }}
	for run := b.Records(); len(run) > 0; run = run[record.Scan(run):] {
		s.Records = append(s.Records, record.Scan(run))
	}
	verdict, detail := m.groups.Apply(&c, &s)
	if verdict == groups.NoOutputs { // Prepare has set the code
		return
	}
	if r.Code, r.Detail = groupCodes[verdict], detail; r.Code == OK && h.Count > 0 {
		m.publish(b, r)
	}
}

// Groups returns the table of groups. The caller may use only its methods that are safe for
// concurrent use. A group may name a dead letter of the current entry, which is not visible yet.
func (m *Machine) Groups() *groups.Table { return &m.groups }

func (s *State) writeGroups(w *bufio.Writer) error {
	_, err := w.Write(s.groups)
	return err
}

func (m *Machine) readGroups(s sectionReader) error {
	b, err := io.ReadAll(s)
	if err != nil {
		return err
	}
	if err := m.groups.Restore(b); err != nil {
		return s.corrupt("%v", err)
	}
	return nil
}
