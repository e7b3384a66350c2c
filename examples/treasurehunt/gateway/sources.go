package gateway

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
)

// Follow shows the last frame of each board, and then all new ones. It returns when an error occurs
// or ctx ends.
func (g *Gateway) Follow(ctx context.Context, c *client.Client) error {
	filters := []string{game.FrameTopics + "**"}
	var at client.Position
	for m, err := range c.GetAll(ctx, filters, client.Snapshot(&at)) {
		if err != nil {
			return err
		}
		g.showMessage(m)
	}
	sub, err := c.Subscribe(ctx, client.SubscribeOptions{Filters: filters, From: client.After(at)})
	if err != nil {
		return err
	}
	defer sub.Close()
	for m, err := range sub.Messages(ctx) {
		if err != nil {
			return err
		}
		g.showMessage(m)
	}
	return nil
}

func (g *Gateway) showMessage(m client.Message) {
	f, err := parseFrame(m.Payload)
	if err != nil {
		log.Printf("message %d is no frame: %v", m.Seq, err)
		return
	}
	g.Show(strings.TrimPrefix(m.Topic, game.FrameTopics), f)
}

// parseFrame trusts nothing, because anybody can publish to the topics of frames.
func parseFrame(payload []byte) (*game.Frame, error) {
	var f game.Frame
	if err := json.Unmarshal(payload, &f); err != nil {
		return nil, err
	}
	// ParsePosition allows more text after a position. A line break there would forge an event.
	if at, err := client.ParsePosition(f.Version); err != nil || at.String() != f.Version {
		return nil, fmt.Errorf("%.40q is not a version", f.Version)
	}
	if max(len(f.Top), len(f.Finds)) > game.TopSize {
		return nil, fmt.Errorf("a list has more than %d rows", game.TopSize)
	}
	return &f, nil
}

// placesTimeout is how long a walk waits for a board that does not answer.
const placesTimeout = time.Second

// PlacesFrom returns Places that ask the boards at an address, host:port.
func PlacesFrom(addr string) Places {
	web := &http.Client{Timeout: placesTimeout, Transport: &http.Transport{MaxIdleConnsPerHost: 16}}
	return func(ctx context.Context, board string, players []uint32, lines *bytes.Buffer) error {
		body := make([]byte, 0, 9*len(players))
		for _, player := range players {
			body = append(strconv.AppendUint(body, uint64(player), 10), '\n')
		}
		r, err := http.NewRequestWithContext(ctx, http.MethodPost,
			"http://"+addr+"/"+board+"/places", bytes.NewReader(body))
		if err != nil {
			return err
		}
		answer, err := web.Do(r)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			return fmt.Errorf("ask board %s at %s: %s", board, addr, answer.Status)
		}
		_, err = lines.ReadFrom(answer.Body)
		return err
	}
}
