package gateway

import (
	"bytes"
	"io"
	"net"
	"syscall"
	"unsafe"

	"github.com/gobwas/ws"
	"golang.org/x/sys/unix"
)

// sendBuffer limits what the kernel queues for a viewer. Without it, a viewer who was slow would
// get minutes of old updates first.
const sendBuffer = 8 << 10

// viewer is the connection of a browser. It has no goroutine, and usually no buffer. Its shard uses
// the socket directly, because the methods of net.Conn would wait.
type viewer struct {
	conn     net.Conn // nil once it is closed
	fd       int      // of conn; valid because only the shard closes conn
	isPlayer bool     // it uses WebSocket; a spectator gets server-sent events
	player   uint32
	placed   bool   // the player's place was sent after the last update
	version  string // of the last update that was sent, or that is in unsent
	unsent   []byte // the rest of the last write. Nothing else is written before it.
	received []byte // the beginning of a frame from the player
}

// adopt makes conn the connection of the viewer.
func (v *viewer) adopt(conn *net.TCPConn) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	if err := conn.SetWriteBuffer(sendBuffer); err != nil {
		return err
	}
	v.conn = conn
	return raw.Control(func(fd uintptr) { v.fd = int(fd) })
}

func (v *viewer) close() {
	if v.conn != nil {
		v.conn.Close()
		v.conn = nil
	}
}

// ready reports whether the viewer can take a new message.
func (v *viewer) ready() bool { return v.conn != nil && len(v.unsent) == 0 }

// call reads or writes the socket. That never waits, so Go's scheduler need not know. If it did, it
// would take a tenth of the time to hand the processor from thread to thread.
func (v *viewer) call(which uintptr, b []byte) (int, syscall.Errno) {
	n, _, err := syscall.RawSyscall6(which, uintptr(v.fd), uintptr(unsafe.Pointer(&b[0])),
		uintptr(len(b)), 0, 0, 0)
	return int(n), err
}

// write writes as much of b as the socket takes at once. It returns the rest.
func (v *viewer) write(b []byte) (rest []byte) {
	n, err := v.call(unix.SYS_SENDTO, b)
	switch {
	case err == syscall.EAGAIN || err == syscall.EINTR:
		return b
	case err != 0:
		v.close()
	case n < len(b):
		return b[n:]
	}
	return nil
}

// send sends a message to a viewer that is ready. The caller may reuse b.
func (v *viewer) send(b []byte) { v.unsent = bytes.Clone(v.write(b)) }

// flush tries to finish the last write.
func (v *viewer) flush() {
	if v.conn != nil && len(v.unsent) > 0 {
		v.unsent = v.write(v.unsent)
	}
}

// listen reads what the viewer has sent, if anything, into buffer. It closes the connection if the
// viewer has left. Browsers send only the control frames of WebSocket.
func (v *viewer) listen(buffer []byte) {
	if v.conn == nil {
		return
	}
	n, err := v.call(unix.SYS_RECVFROM, buffer)
	switch {
	case err == syscall.EAGAIN || err == syscall.EINTR:
	case err != 0 || n == 0 || !v.isPlayer:
		v.close()
	default:
		reply, rest, last := answer(append(v.received, buffer[:n]...))
		if v.received = bytes.Clone(rest); len(reply) > 0 && v.ready() {
			v.send(reply)
		}
		if last {
			v.close()
		}
	}
}

// answer returns the reply to frames from a player, and the beginning of a frame that is not
// complete. last reports that the connection must end.
func answer(in []byte) (reply, rest []byte, last bool) {
	goodbye := func(code ws.StatusCode) ([]byte, []byte, bool) {
		return ws.MustCompileFrame(ws.NewCloseFrame(ws.NewCloseFrameBody(code, ""))), nil, true
	}
	for len(in) > 0 {
		r := bytes.NewReader(in)
		h, err := ws.ReadHeader(r)
		switch {
		case err == io.EOF || err == io.ErrUnexpectedEOF:
			return reply, in, false
		case err != nil || ws.CheckHeader(h, ws.StateServerSide) != nil:
			return goodbye(ws.StatusProtocolError)
		case !h.OpCode.IsControl():
			return goodbye(ws.StatusUnsupportedData)
		case h.OpCode == ws.OpClose:
			return goodbye(ws.StatusNormalClosure)
		case h.Length > int64(r.Len()):
			return reply, in, false
		}
		in = in[len(in)-r.Len():]
		if payload := in[:h.Length]; h.OpCode == ws.OpPing { // only the last one needs an answer
			ws.Cipher(payload, h.Mask, 0)
			reply = ws.MustCompileFrame(ws.NewPongFrame(payload))
		}
		in = in[h.Length:]
	}
	return reply, nil, false
}
