package httpapi

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cantus-bus/cantus/cluster/stream"
	"github.com/cantus-bus/cantus/cluster/stream/streamtest"
	"github.com/cantus-bus/cantus/internal/bubble"
	"github.com/cantus-bus/cantus/internal/must"
	"github.com/cantus-bus/cantus/internal/vfs"
)

type replayingNode struct {
	*fakeNode
	replayed *stream.Stream
}

func (n replayingNode) Stream() *stream.Stream { return n.replayed }

// TestEventStreamDuringReplay subscribes while history is ahead of the log. The messages must come
// when the replay has ended, although nothing in the rest of the log matches.
func TestEventStreamDuringReplay(t *testing.T) {
	bubble.Test(t, t.Name(), func(t *testing.T) {
		disk := vfs.NewMem()
		before := streamtest.New(t, disk)
		must.Do(t, before.Windows(1<<30))
		for i := range 400 {
			must.Do(t, before.Publish(1, make([]byte, 300), fmt.Sprint("part/", i/300)))
		}
		must.Do(t, before.Windows(1))
		before.Settled(t)
		before.Close(t)
		after := streamtest.New(t, disk)
		defer after.Close(t)
		s := NewServer(Options{Node: replayingNode{newFakeNode(t, "n1"), after.S}})
		defer s.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		w, done := httptest.NewRecorder(), make(chan struct{})
		for i, entry := range before.Log {
			_, _, err := after.S.Apply(uint64(i+1), entry, nil)
			if must.Do(t, err); i == 300 {
				go func() {
					defer close(done)
					s.Handler().ServeHTTP(w, httptest.NewRequestWithContext(ctx, "GET",
						"http://localhost/v1/subscribe?filter=part/0&from=first", nil))
				}()
				synctest.Wait()
			}
		}
		<-done
		if n := strings.Count(w.Body.String(), "event: message"); n != 300 {
			t.Errorf("status %d with %d messages, want 300", w.Code, n)
		}
	})
}
