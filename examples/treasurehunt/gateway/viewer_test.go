package gateway

import (
	"bytes"
	"slices"
	"testing"

	"github.com/gobwas/ws"

	"github.com/cantus-bus/cantus/internal/must"
)

func masked(f ws.Frame) []byte { return ws.MustCompileFrame(ws.MaskFrameWith(f, [4]byte{1, 2, 3})) }

var (
	ping = masked(ws.NewPingFrame([]byte("hello")))
	bye  = masked(ws.NewCloseFrame(nil))
)

func (r *rig) sweepUntil(what string, ok func() bool) {
	must.Eventually(r.t, what, func() bool { r.world.sweep(); return ok() })
}

func TestViewersWhoLeaveAreForgotten(t *testing.T) {
	forBoth(t, func(t *testing.T, r *rig, path string) {
		stays := r.open(path, "")
		for how, leave := range map[string]func(*browser){
			"FIN":         func(b *browser) { b.CloseWrite() },
			"RST":         func(b *browser) { b.SetLinger(0); b.Close() },
			"close frame": func(b *browser) { b.Write(bye) },
		} {
			leave(r.open(path, ""))
			r.sweepUntil(how, func() bool { return r.viewers() == 1 })
		}
		r.open(path, "").Close()
		version := 0
		must.Eventually(t, "a write that fails", func() bool {
			version++
			r.show(version)
			return r.world.viewers[1].conn == nil
		})
		r.show(version + 1) // must leave the closed one alone
		stays.expect("", 1)
	})
}

func TestPingInPieces(t *testing.T) {
	r := newRig(t)
	b := r.open(player, "")
	v := &r.world.viewers[0]
	for cut := 1; cut < len(ping); cut++ {
		b.Write(ping[:cut])
		r.sweepUntil("the first piece", func() bool { return len(v.received) == cut })
		b.Write(ping[cut:])
		r.sweepUntil("the second piece", func() bool { return v.received == nil })
		f, err := readFrame(b.in)
		if err != nil || f.Header.OpCode != ws.OpPong || string(f.Payload) != "hello" {
			t.Fatalf("cut at %d: %v, %v", cut, f, err)
		}
	}
}

func TestFloodIsBounded(t *testing.T) {
	r := newRig(t)
	b := r.open(player, "")
	long := masked(ws.NewPingFrame(make([]byte, 125)))
	must.Eventually(t, "a socket that is full of pongs", func() bool {
		for range 100 {
			b.Write(bytes.Repeat(long, 3))
			r.world.sweep()
			if v := r.world.viewers[0]; len(v.received) >= len(long) || len(v.unsent) >= len(long) {
				t.Fatalf("the gateway keeps %d and %d bytes", len(v.received), len(v.unsent))
			}
		}
		return !r.world.viewers[0].ready()
	})
}

func TestGoodbye(t *testing.T) {
	for in, want := range map[string]ws.StatusCode{
		string(ping) + string(bye):                         ws.StatusNormalClosure,
		string(ws.CompiledPing):                            ws.StatusProtocolError, // no mask
		string(masked(ws.NewPingFrame(make([]byte, 126)))): ws.StatusProtocolError,
		"\x82\xff\x7f\x00\x00\x00\x00\x00\x00\x00mask":     ws.StatusUnsupportedData, // huge
	} {
		reply, _, last := answer([]byte(in))
		f, _ := readFrame(bytes.NewReader(reply))
		if code, _ := ws.ParseCloseFrameData(f.Payload); code != want || !last {
			t.Errorf("%q: code %d, last %t, want %d", in, code, last, want)
		}
	}
}

// FuzzAnswer checks that it does not matter where the input is cut.
func FuzzAnswer(f *testing.F) {
	for cut := range 2 * len(ping) {
		f.Add(slices.Concat(ping, masked(ws.NewPongFrame(nil)), ping[:8]), uint(cut))
	}
	f.Add(slices.Concat(ping, bye), uint(12))
	f.Fuzz(func(t *testing.T, in []byte, cut uint) {
		cut %= uint(len(in) + 1)
		want, wantRest, wantLast := answer(bytes.Clone(in))
		reply, rest, last := answer(bytes.Clone(in[:cut]))
		if len(rest) >= ws.MaxHeaderSize+ws.MaxControlFramePayloadSize {
			t.Fatalf("it keeps %d bytes", len(rest))
		}
		if !last {
			var second []byte
			if second, rest, last = answer(slices.Concat(rest, in[cut:])); second != nil {
				reply = second
			}
		}
		if !bytes.Equal(reply, want) || !bytes.Equal(rest, wantRest) || last != wantLast {
			t.Fatalf("cut: %q %q %t, whole: %q %q %t", reply, rest, last, want, wantRest, wantLast)
		}
		r := bytes.NewReader(reply)
		if f, err := readFrame(r); reply != nil && (err != nil || r.Len() > 0 ||
			ws.CheckHeader(f.Header, ws.StateClientSide) != nil) {
			t.Fatalf("the reply %q is not one good frame", reply)
		}
	})
}
