// Package gateway sends the frames of the boards to browsers.
//
//	GET /events?board=world              server-sent events, for spectators
//	GET /play?board=world&player=4711    WebSocket, for players: adds their rank and neighbours
//
// A browser that was away adds &version= with the last one that it has. Versions are positions in
// the stream, so it may return to any gateway.
//
// A frame is encoded once. No write waits, and nothing is queued for a slow viewer. The gateway
// needs plain TCP, so TLS must end before it.
package gateway

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gobwas/ws"

	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
)

// Places appends a line of JSON for each player to lines: their place on a board. It must not take
// long, because viewers wait meanwhile.
type Places func(ctx context.Context, board string, players []uint32, lines *bytes.Buffer) error

// Gateway serves the viewers of all boards.
type Gateway struct {
	channels      map[string]*channel
	sweepInterval time.Duration // between two looks at what the viewers have sent
}

// channel is one board and its viewers.
type channel struct {
	name   string
	places Places
	newest atomic.Pointer[update] // nil before the first frame
	shards []*shard
}

// New returns a gateway. The caller must call Run.
func New(places Places) *Gateway {
	g := &Gateway{channels: map[string]*channel{}, sweepInterval: 5 * time.Second}
	for _, scope := range game.Scopes {
		c := &channel{name: scope.Name, places: places}
		for range runtime.GOMAXPROCS(0) {
			c.shards = append(c.shards, &shard{channel: c, wake: make(chan struct{}, 1)})
		}
		g.channels[scope.Name] = c
	}
	return g
}

// Run writes to the viewers until ctx ends. It then closes their connections.
func (g *Gateway) Run(ctx context.Context) {
	var shards sync.WaitGroup
	for _, c := range g.channels {
		for _, s := range c.shards {
			shards.Go(func() { s.run(ctx, g.sweepInterval) })
		}
	}
	shards.Wait()
}

// Show makes a frame the newest one of a board. It does not wait for viewers. Only one goroutine
// may call it.
func (g *Gateway) Show(board string, f *game.Frame) {
	if c := g.channels[board]; c != nil {
		c.newest.Store(newUpdate(f, c.newest.Load()))
		for _, s := range c.shards {
			s.notify()
		}
	}
}

// Handle adds the routes of the gateway to a mux, whose server must use HTTP/1 without TLS.
func (g *Gateway) Handle(mux *http.ServeMux) {
	mux.HandleFunc("GET /events", func(w http.ResponseWriter, r *http.Request) {
		g.accept(w, r, viewer{}, beginEvents)
	})
	mux.HandleFunc("GET /play", func(w http.ResponseWriter, r *http.Request) {
		player, err := strconv.ParseUint(r.FormValue("player"), 10, 32)
		if err != nil || player >= game.MaxPlayers {
			http.Error(w, fmt.Sprint("player must be a number below ", game.MaxPlayers),
				http.StatusBadRequest)
			return
		}
		g.accept(w, r, viewer{isPlayer: true, player: uint32(player)}, beginSocket)
	})
}

// maxVersion is more than the length of any version.
const maxVersion = 64

// accept takes a connection from the server of net/http, which then frees its goroutine and its
// buffers. begin answers the request. It returns no connection if nothing is to follow.
func (g *Gateway) accept(w http.ResponseWriter, r *http.Request, v viewer,
	begin func(http.ResponseWriter, *http.Request) (net.Conn, error)) {
	scope, err := game.ScopeNamed(cmp.Or(r.FormValue("board"), game.Scopes[0].Name))
	if err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	// An EventSource that reconnects by itself sends the header, and still has the old address.
	version := cmp.Or(r.Header.Get("Last-Event-ID"), r.FormValue("version"))
	v.version = strings.Clone(version[:min(len(version), maxVersion)])
	conn, err := begin(w, r)
	if tcp, ok := conn.(*net.TCPConn); err == nil && ok && v.adopt(tcp) == nil {
		shards := g.channels[scope.Name].shards
		shards[rand.N(len(shards))].join(v)
	} else if conn != nil {
		conn.Close()
	}
}

// eventsHeader has no length and no chunks: the body ends with the connection.
const eventsHeader = "HTTP/1.1 200 OK\r\n" +
	"Content-Type: text/event-stream\r\n" +
	"Cache-Control: no-store\r\n" +
	"X-Accel-Buffering: no\r\n" + // for nginx
	"Connection: close\r\n\r\n"

func beginEvents(w http.ResponseWriter, r *http.Request) (net.Conn, error) {
	if r.Method == http.MethodHead { // a route for GET also gets these
		w.Header().Set("Content-Type", "text/event-stream")
		return nil, nil
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	if err == nil {
		_, err = conn.Write([]byte(eventsHeader))
	}
	return conn, err
}

func beginSocket(w http.ResponseWriter, r *http.Request) (net.Conn, error) {
	conn, _, _, err := ws.UpgradeHTTP(r, w)
	return conn, err
}
