package fsm

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
)

// The default limits at which a window is sealed, until the log configures others.
const (
	DefaultWindowBytes = uint64(64 << 20)
	DefaultWindowCount = uint64(1 << 20)
	DefaultWindowAge   = int64(10 * time.Minute)
)

// Window is a range of the stream that goes to disk as a unit.
type Window struct {
	Number              uint64 // from 1, without gaps
	FirstSeq, LastSeq   uint64 // both included; the next window begins at LastSeq+1
	Bytes               uint64 // size of the stored records, padding included
	FirstTime, LastTime int64  // of the first and last message, unix nanoseconds
}

// Layout says how the file of a window is written. It follows from the state at the entry that
// seals the window, and is not kept.
type Layout struct {
	Window  uint64
	Aligned bool            // see Generation.Aligned
	Plans   []PartitionPlan // of the generation with the newest windows, if Aligned; shared
}

// windows divides the stream into windows. Only the log decides where: by the bytes, count and time
// of entries. All fields before visible are part of the state.
//
// Invariants: the windows in sealed have consecutive numbers and seqs. Once a window has been
// sealed, sealed is never empty. open begins after the last sealed window; open.FirstSeq is 0 if it
// has no messages yet.
type windows struct {
	// sealed holds the retained windows. It grows at the end and shrinks from the beginning. A
	// window has 48 bytes, so a year of ten-minute windows has 2.5 MB.
	sealed []Window
	open   Window        // Number is set when the window is sealed
	sum    xxhash.Digest // over every window that was ever sealed

	// visible is a copy of the slice sealed for other goroutines. Both share one array, whose
	// elements never change.
	visible   atomic.Pointer[[]Window]
	onSealing func(Layout)
	onSeal    func(Window)
	onRetain  func(through Window)
}

func (w *windows) init(onSealing func(Layout), onSeal, onRetain func(Window)) {
	w.sum.Reset()
	w.visible.Store(&[]Window{})
	w.onSealing, w.onSeal, w.onRetain = onSealing, onSeal, onRetain
}

// grow adds the messages first to last of an entry to the open window. bytes is the size of their
// stored records, and now the time of the entry.
func (w *windows) grow(first, last, bytes uint64, now int64) {
	if w.open.FirstSeq == 0 {
		w.open.FirstSeq, w.open.FirstTime = first, now
	}
	w.open.LastSeq, w.open.LastTime = last, now
	w.open.Bytes += bytes
}

// due reports whether the open window ends with the current entry.
func (w *windows) due(c *StreamConfig, now int64) bool {
	if w.open.FirstSeq == 0 {
		return false
	}
	count := w.open.LastSeq - w.open.FirstSeq + 1
	return w.open.Bytes >= c.WindowBytes || count >= c.WindowCount ||
		now-w.open.FirstTime >= c.WindowAge
}

// seal ends the open window and publishes it.
func (w *windows) seal(l Layout) {
	if w.onSealing != nil {
		w.onSealing(l)
	}
	w.open.Number = l.Window
	sealed := w.open
	w.sealed = append(w.sealed, sealed)
	var buf [windowSize]byte
	_, _ = w.sum.Write(sealed.appendTo(buf[:0])) // never fails
	w.open = Window{}
	w.publish()
	if w.onSeal != nil {
		w.onSeal(sealed)
	}
}

// publish makes sealed visible to other goroutines.
func (w *windows) publish() {
	visible := w.sealed
	w.visible.Store(&visible)
}

// oldest returns the number of the oldest retained window, or 1 if none was sealed yet.
func (w *windows) oldest() uint64 { return oldest(w.sealed) }

func oldest(sealed []Window) uint64 {
	if len(sealed) == 0 {
		return 1
	}
	return sealed[0].Number
}

// newest returns the number of the last sealed window, or 0 if there is none.
func (w *windows) newest() uint64 {
	if len(w.sealed) == 0 {
		return 0
	}
	return w.sealed[len(w.sealed)-1].Number
}

// windowByNumber returns the window with the given number from a list without gaps.
func windowByNumber(list []Window, number uint64) (Window, bool) {
	if len(list) == 0 || number < list[0].Number || number > list[len(list)-1].Number {
		return Window{}, false
	}
	return list[number-list[0].Number], true
}

const windowSize = 6 * 8

// appendTo appends the encoded window, for the digest and the written state.
func (w *Window) appendTo(b []byte) []byte {
	for _, n := range [...]uint64{w.Number, w.FirstSeq, w.LastSeq, w.Bytes, uint64(w.FirstTime),
		uint64(w.LastTime)} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

// Windows returns the sealed windows that are retained, oldest first. The slice is shared and must
// not be changed. Its indexes change over time, so refer to a window by its Number. Windows is safe
// for concurrent use.
func (m *Machine) Windows() []Window { return *m.windows.visible.Load() }

// Window returns the sealed window with this number. ok is false if it is not sealed yet or no
// longer retained. Window is safe for concurrent use.
func (m *Machine) Window(number uint64) (w Window, ok bool) {
	return windowByNumber(m.Windows(), number)
}

// FirstSeq returns the oldest seq that is retained, or 1 if no window was ever dropped. It is never
// above the first seq of the newest sealed window. FirstSeq is safe for concurrent use.
func (m *Machine) FirstSeq() uint64 { return firstSeq(m.Windows()) }

func firstSeq(sealed []Window) uint64 {
	if len(sealed) == 0 {
		return 1
	}
	return sealed[0].FirstSeq
}

// sealIfDue seals the open window if it ends with the current entry, which may be one without
// messages. New limits also apply to the open window.
func (m *Machine) sealIfDue() {
	if m.windows.due(m.config.Load(), m.now) {
		m.windows.seal(m.layout())
	}
}

// layout returns the layout that the open window gets if it is sealed now.
func (m *Machine) layout() Layout {
	l := Layout{Window: m.windows.newest() + 1, Aligned: m.Aligns()}
	if gs := m.generations.list; l.Aligned && len(gs) > 0 {
		l.Plans = gs[len(gs)-1].Plans
	}
	return l
}
