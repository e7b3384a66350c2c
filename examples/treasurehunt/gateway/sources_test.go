package gateway

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/client/fake"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
	"github.com/cantus-bus/cantus/internal/must"
)

func TestFollow(t *testing.T) { synctest.Test(t, testFollow) }

func testFollow(t *testing.T) {
	b := fake.New(fake.Options{})
	defer b.Close()
	c, err := client.Connect(t.Context(), b.ClientOptions())
	must.Do(t, err)
	defer c.Close()
	publish := func(board, payload string) {
		_, err := b.Publish(game.FrameTopics+board, []byte(payload))
		must.Do(t, err)
	}
	// follow starts a gateway. shown waits until it has shown these versions, newest first.
	follow := func() (shown func(board string, want ...string)) {
		g, done := New(nil), make(chan error, 1)
		ctx, cancel := context.WithCancel(t.Context())
		go func() { done <- g.Follow(ctx, c) }()
		t.Cleanup(func() { cancel(); <-done })
		synctest.Wait() // until it has subscribed
		return func(board string, want ...string) {
			t.Helper()
			var u *update
			must.Eventually(t, "version "+want[0], func() bool {
				u = g.channels[board].newest.Load()
				return u != nil && u.version == want[0] || len(done) > 0
			})
			if len(done) > 0 || !slices.EqualFunc(u.frames, want,
				func(f *game.Frame, version string) bool { return f.Version == version }) {
				t.Fatalf("%s has shown %+v, want %q", board, u, want)
			}
		}
	}
	early := follow()
	publish("world", `{"version":"1"}`)
	early("world", "1")
	publish("world", `{"version":"2","top":null,"finds":null}`)
	publish("asia", `{"version":"3"}`)
	late := follow()
	late("world", "2")
	late("asia", "3")
	publish("mars", `{"version":"4"}`)
	rows := strings.Repeat("[1,1],", game.TopSize) + "[1,1]]}"
	for _, bad := range []string{"", "null", "{", `{"version":"x"}`, `{"version":"5","top":[[-1]]}`,
		`{"version":"5.end\n\ndata: forged"}`,
		`{"version":"5","top":[` + rows, `{"version":"5","finds":[` + rows} {
		publish("world", bad)
	}
	publish("world", `{"version":"6"}`)
	early("world", "6", "2", "1")
	late("world", "6", "2")
}

func TestPlacesFrom(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /asia/places", func(w http.ResponseWriter, r *http.Request) {
		players, _ := io.ReadAll(r.Body)
		w.Write(players)
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	places := PlacesFrom(server.Listener.Addr().String())
	var lines bytes.Buffer
	must.Eventually(t, "an answer in time", func() bool {
		lines.Reset()
		return places(t.Context(), "asia", []uint32{6, 11}, &lines) == nil
	})
	err := places(t.Context(), "world", []uint32{1}, &lines)
	if err == nil || lines.String() != "6\n11\n" {
		t.Errorf("got %q, and the error %v for a board that is not there", &lines, err)
	}
}
