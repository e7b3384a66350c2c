package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/cantus-bus/cantus/examples/treasurehunt/crowd"
	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
)

// settings configure Centrifugo. Each is a variable of the environment, without CENTRIFUGO_.
var settings = []string{
	"ENGINE_TYPE=redis",
	"LOG_LEVEL=warn",
	"USAGE_STATS_DISABLED=true",
	"HTTP_API_INSECURE=true", // it has a port of its own, on loopback
	"HTTP_SERVER_INTERNAL_ADDRESS=127.0.0.1",
	"UNI_WEBSOCKET_ENABLED=true",
	"UNI_WEBSOCKET_USE_WRITE_BUFFER_POOL=true",
	"UNI_WEBSOCKET_READ_BUFFER_SIZE=512",
	"CLIENT_PING_INTERVAL=24h", // the crowd answers no pings
	"CLIENT_ALLOW_ANONYMOUS_CONNECT_WITHOUT_TOKEN=true",
	"CHANNEL_WITHOUT_NAMESPACE_ALLOW_SUBSCRIBE_FOR_CLIENT=true",
	"CHANNEL_WITHOUT_NAMESPACE_ALLOW_SUBSCRIBE_FOR_ANONYMOUS=true",
	"CHANNEL_WITHOUT_NAMESPACE_HISTORY_SIZE=1",
	"CHANNEL_WITHOUT_NAMESPACE_HISTORY_TTL=1h",
	"CHANNEL_WITHOUT_NAMESPACE_FORCE_RECOVERY=true",
	"CHANNEL_WITHOUT_NAMESPACE_FORCE_RECOVERY_MODE=cache",
	"CHANNEL_WITHOUT_NAMESPACE_AUTO_CACHE_RECOVER=true",
}

// request opens a unidirectional WebSocket, and asks the server to subscribe it to "world".
// Server-sent events cost Centrifugo more time and more memory.
const request = `GET /connection/uni_websocket?cf_connect={"subs":{"world":{}}} HTTP/1.1` +
	"\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" +
	"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"

// crowdVariable makes this program a crowd. It has the number of viewers, the address for the
// routes of the crowd, and the addresses of Centrifugo.
const crowdVariable = "TREASUREHUNT_PEER_CROWD"

// watch runs a crowd until the process is killed. words are those of crowdVariable.
func watch(words []string) error {
	viewers, err := strconv.Atoi(words[0])
	if err != nil {
		return err
	}
	c := crowd.New(crowd.Options{Gateways: words[2:], Viewers: viewers,
		Request: func(int) string { return request }})
	c.Handle(http.DefaultServeMux)
	go c.Watch(context.Background())
	return http.ListenAndServe(words[1], nil)
}

// publishTicks publishes the board at each tick at which it has changed, until there is an error.
func (s *stage) publishTicks() error {
	var shown state
	for clock := time.Tick(game.Tick); ; {
		<-clock
		now, err := s.board.read()
		if err == nil && now.Events != shown.Events {
			err = s.publish(&now, shown)
			shown = now
		}
		if err != nil {
			return err
		}
	}
}

// publish publishes what has changed since base, in the form that package gateway sends.
func (s *stage) publish(now *state, base state) error {
	now.Version = strconv.FormatUint(now.Events, 10)
	now.Finds = now.Finds[:min(len(now.Finds), now.Found-base.Found)]
	m := struct {
		game.Status
		Base string      `json:"base"`
		Rows [][3]uint32 `json:"rows"`
	}{now.Status, base.Version, [][3]uint32{}}
	for i, row := range now.Top {
		if !slices.Contains(base.Top, row) {
			m.Rows = append(m.Rows, [3]uint32{uint32(i), row[0], row[1]})
		}
	}
	_, err := api[any](s, "publish", map[string]any{"channel": "world", "data": m})
	return err
}

// subscribed returns an error unless all viewers are subscribed.
func (s *stage) subscribed() error {
	info, err := api[struct{ Channels map[string]map[string]int }](s, "channels", struct{}{})
	if n := info.Channels["world"]["num_clients"]; err == nil && n != s.viewers {
		return fmt.Errorf("%d of %d viewers are subscribed", n, s.viewers)
	}
	return err
}

// api calls a method of the server API.
func api[T any](s *stage, method string, params any) (T, error) {
	reply, err := post[struct {
		Result T
		Error  any
	}](s.ctx, s.api+"/api/"+method, params)
	if reply.Error != nil {
		err = fmt.Errorf("centrifugo answers %s with %v", method, reply.Error)
	}
	return reply.Result, err
}

// post sends JSON to an address with a path, and returns the JSON of the answer.
func post[T any](ctx context.Context, to string, body any) (answer T, err error) {
	text, _ := json.Marshal(body) // has only numbers and text
	req, err := http.NewRequestWithContext(ctx, "POST", "http://"+to, bytes.NewReader(text))
	if err != nil {
		return answer, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return answer, err
	}
	defer resp.Body.Close()
	err = json.NewDecoder(resp.Body).Decode(&answer)
	return answer, err
}
