package console_test

import (
	"flag"
	"fmt"
	"math"
	"os"
	"testing"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/internal/chromium"
	"github.com/cantus-bus/cantus/internal/dataset"
	"github.com/cantus-bus/cantus/internal/must"
)

var screenshots = flag.Bool("screenshots", false, "write the pictures of the README to docs")

// TestScreenshots takes two minutes, because the charts have a point every 5 s.
func TestScreenshots(t *testing.T) {
	if !*screenshots {
		t.Skip("run it with -screenshots")
	}
	s := newStage(t)
	n := startCluster(t, s.binary(t), "CANTUS_HISTORY_WINDOW_BYTES=8MiB")[0]
	p := s.open(t, n.url("/"))
	p.Resize(1360, 920)
	p.Call("Emulation.setScrollbarsHidden", chromium.Params{"hidden": true})
	shoot := func(name string) {
		path := "../../docs/" + name
		p.settled()
		p.Screenshot(path)
		if info, err := os.Stat(path); err != nil || info.Size() > 250_000 {
			t.Errorf("%s is missing or has more than 250 KB", path)
		}
	}
	last := playSample(n, 2*time.Minute)
	p.Call("Page.reload", nil)
	p.sees(".stats", "19,200")
	shoot("console.png")

	p.click("#settings", "Dark")
	p.visit(fmt.Sprint("#/messages?cap=25&seq=", last-2))
	p.sees(".payload", "commit")
	shoot("console-messages.png")

	p.click("#settings", "Light")
	p.visit("#/lab")
	p.Await("all('#page canvas').length > 0 && all('#page progress').length == 0", "true")
	time.Sleep(time.Second) // for its last drawing
	shoot("lab.png")
}

// playSample publishes the sample stream in waves, over about this time, and returns the last seq.
// The last payloads are JSON.
func playSample(n *node, over time.Duration) uint64 {
	sample, err := dataset.OpenSample()
	must.Do(n.t, err)
	rows, err := dataset.ReadAll(sample)
	must.Do(n.t, err)
	ctx := n.t.Context()
	producer, err := n.connect().Producer(ctx, client.ProducerOptions{})
	must.Do(n.t, err)
	random, due := dataset.Rand{State: 1}, time.Now()
	for i, row := range rows {
		payload := dataset.Text.AppendPayload(nil, uint64(i), row.Bytes)
		if i >= len(rows)-25 {
			payload = fmt.Appendf(nil, `{"commit":%d,"change":{"bytes":%d,"merged":true},`+
				`"labels":["main","reviewed"]}`, random.Next(), row.Bytes)
		}
		must.Do(n.t, producer.Publish(ctx, string(row.Topic), payload,
			client.Header{Key: "source", Value: "git"}))
		wave := 1 + .45*math.Sin(float64(i)/1100) + .2*math.Sin(float64(i)/430)
		due = due.Add(time.Duration(wave * float64(over) / float64(len(rows))))
		time.Sleep(time.Until(due))
	}
	must.Do(n.t, producer.Close(ctx))
	return uint64(len(rows))
}
