package gateway

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/gobwas/ws"
)

// walkStep is the number of viewers after which a shard looks for a newer update.
const walkStep = 2048

// shard is some of the viewers of a board. One goroutine walks them at each tick.
type shard struct {
	channel *channel
	wake    chan struct{} // has a token if there is a new update or a new viewer

	mu struct {
		sync.Mutex
		joined  []viewer // not yet in viewers
		stopped bool
	}

	// Only the shard's goroutine uses these.
	viewers []viewer
	players []uint32     // whose places are wanted
	places  bytes.Buffer // a line for each of them
	out     bytes.Buffer // one write
	header  [ws.MaxHeaderSize]byte
}

func (s *shard) notify() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// join hands a viewer to the shard.
func (s *shard) join(v viewer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.stopped {
		v.close()
		return
	}
	s.mu.joined = append(s.mu.joined, v)
	s.notify()
}

// admit adds the viewers who have joined. With stop set, no more can join.
func (s *shard) admit(stop bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.viewers = append(s.viewers, s.mu.joined...)
	s.mu.joined, s.mu.stopped = nil, stop
}

// run serves the viewers until ctx ends, and then closes their connections.
func (s *shard) run(ctx context.Context, sweepInterval time.Duration) {
	for sweep := time.Tick(sweepInterval); ctx.Err() == nil; {
		select {
		case <-s.wake:
		case <-sweep:
			s.sweep()
		case <-ctx.Done():
		}
		s.admit(false)
		for some := range slices.Chunk(s.viewers, walkStep) {
			s.walk(ctx, some)
		}
	}
	s.admit(true)
	for i := range s.viewers {
		s.viewers[i].close()
	}
}

// sweep reads from all viewers, and forgets those who have left.
func (s *shard) sweep() {
	buffer := make([]byte, 512)
	for i := range s.viewers {
		s.viewers[i].listen(buffer)
	}
	s.viewers = slices.DeleteFunc(s.viewers, func(v viewer) bool { return v.conn == nil })
}

// walk brings each viewer who is ready to the newest update, with one write. It skips the others:
// they get whatever is newest when they are ready again.
func (s *shard) walk(ctx context.Context, viewers []viewer) {
	u := s.channel.newest.Load()
	if u == nil {
		return
	}
	s.players = s.players[:0]
	for i := range viewers {
		v := &viewers[i]
		v.flush()
		if v.placed = v.placed && v.version == u.version; v.needsPlace() {
			s.players = append(s.players, v.player)
		}
	}
	places := s.lookUp(ctx)
	for i := range viewers {
		switch v := &viewers[i]; {
		case v.needsPlace():
			var place []byte
			place, places, v.placed = bytes.Cut(places, []byte{'\n'})
			s.sendToPlayer(v, u, place)
		case v.ready() && v.version != u.version:
			v.send(u.since(v.version).event)
			v.version = u.version
		}
	}
}

func (v *viewer) needsPlace() bool { return v.isPlayer && !v.placed && v.ready() }

// lookUp returns a line for each of the players, or nothing if the board does not answer. Then the
// next walk asks again.
func (s *shard) lookUp(ctx context.Context) []byte {
	s.places.Reset()
	if len(s.players) == 0 || s.channel.places(ctx, s.channel.name, s.players, &s.places) != nil {
		return nil
	}
	return s.places.Bytes()
}

// sendToPlayer sends an update and the player's place, as two messages in one write.
func (s *shard) sendToPlayer(v *viewer, u *update, place []byte) {
	s.out.Reset()
	s.out.Write(u.since(v.version).socket)
	if v.version = u.version; v.placed {
		// ws.WriteFrame would allocate. A bytes.Buffer returns no error.
		_ = ws.WriteHeaderBuffer(&s.out, ws.NewTextFrame(place).Header, s.header[:])
		s.out.Write(place)
	}
	if s.out.Len() > 0 {
		v.send(s.out.Bytes())
	}
}
