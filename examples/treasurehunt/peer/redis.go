package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cantus-bus/cantus/examples/treasurehunt/game"
)

// maxBatch is the most events of one call. Lua unpacks fewer than 8000 values, and each needs two.
const maxBatch = 3000

// library has the functions that run in Redis. The function count takes the newest time, and then
// player, ID, points and find of each event. An ID fits a number of Lua until the year 2041.
const library = `#!lua name=hunt
redis.register_function('count', function(_, a)
  local who, last, changed, events, finds = {}, {}, {}, 0, {}
  for i = 2, #a, 4 do who[#who+1] = a[i] end
  for i, id in ipairs(redis.call('HMGET', 'last', unpack(who))) do
    last[who[i]] = tonumber(id) or 0
  end
  for i = 2, #a, 4 do
    local player, id, points = a[i], tonumber(a[i+1]), a[i+2]
    if id > last[player] then
      last[player], events = id, events + 1
      changed[2*events-1], changed[2*events] = player, a[i+1]
      if points ~= '0' then
        redis.call('ZINCRBY', 'world', points, player)
        redis.call('ZINCRBY', 'region:' .. player % 5, points, player)
        finds[#finds+1] = a[i+3]
      end
    end
  end
  if events == 0 then return 0 end
  redis.call('HSET', 'last', unpack(changed))
  redis.call('SET', 'time', a[1])
  if #finds > 0 then
    redis.call('LPUSH', 'finds', unpack(finds, math.max(1, #finds - 15)))
    redis.call('LTRIM', 'finds', 0, 15)
    redis.call('INCRBY', 'found', #finds)
  end
  return redis.call('INCRBY', 'events', events)
end)
redis.register_function('read', function()
  local n = redis.call('MGET', 'time', 'events', 'found')
  local top, rows = redis.call('ZRANGE', 'world', 0, 99, 'REV', 'WITHSCORES'), {}
  for i = 1, #top, 2 do rows[#rows+1] = '[' .. top[i] .. ',' .. top[i+1] .. ']' end
  return string.format('{"time":%s,"events":%s,"found":%s,"players":%d,"finds":[%s],"top":[%s]}',
    n[1] or 0, n[2] or 0, n[3] or 0, redis.call('ZCARD', 'world'),
    table.concat(redis.call('LRANGE', 'finds', 0, -1), ','), table.concat(rows, ','))
end)`

// redis is a connection to Redis. It is safe for concurrent use.
type redis struct {
	mu sync.Mutex
	rw *bufio.ReadWriter
}

// dialRedis connects to Redis, and loads the library.
func dialRedis(addr string) (*redis, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	r := &redis{rw: bufio.NewReadWriter(bufio.NewReader(conn), bufio.NewWriterSize(conn, 64<<10))}
	_, err = r.do("FUNCTION", "LOAD", "REPLACE", library)
	return r, err
}

// do runs a command. It returns the reply if that is a bulk string.
func (r *redis) do(args ...string) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(r.rw, "*%d\r\n", len(args))
	for _, arg := range args {
		b := strconv.AppendInt(append(r.rw.AvailableBuffer(), '$'), int64(len(arg)), 10)
		_, _ = r.rw.Write(append(append(append(b, "\r\n"...), arg...), "\r\n"...)) // Flush reports
	}
	if err := r.rw.Flush(); err != nil {
		return nil, err
	}
	line, err := r.rw.ReadString('\n')
	if err != nil || line[0] == ':' {
		return nil, err
	}
	size, err := strconv.Atoi(strings.TrimSpace(line[1:]))
	if err != nil || size < 0 {
		return nil, fmt.Errorf("redis answers %q", line)
	}
	text := make([]byte, size+len("\r\n"))
	_, err = io.ReadFull(r.rw, text)
	return text[:size], err
}

// state is the board of the world. Its finds are the last ones, newest first, however old.
type state struct {
	game.Frame
	Found int // all finds so far
}

func (r *redis) read() (s state, err error) {
	text, err := r.do("FCALL", "read", "0")
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	return s, err
}

// ingest is the worker for one sender, with the protocol of package ingest in JSON. A batch is what
// has arrived while Redis wrote the one before to its disk.
func (r *redis) ingest(conn net.Conn, players int) error {
	defer conn.Close()
	var parser game.JSONParser
	var newest int64
	args := []string{"FCALL", "count", "0", "the newest time"}
	head := len(args)
	for in, taken := bufio.NewReaderSize(conn, 1<<20), 1; ; taken++ {
		line, err := in.ReadSlice('\n')
		if err != nil {
			return nil // the sender repeats what has no ack
		}
		e, err := parser.Parse(line)
		if err == nil && e.Validate() == nil && int(e.Player) < players &&
			e.Time <= time.Now().Add(10*time.Second).UnixMilli() {
			find := ""
			if newest = max(newest, e.Time); e.Points > 0 {
				find = fmt.Sprintf("[%d,%d,%d,%d]", e.Player, e.X, e.Y, e.Points)
			}
			args = append(args, strconv.Itoa(int(e.Player)), strconv.FormatUint(e.ID, 10),
				strconv.Itoa(int(e.Points)), find)
		}
		if in.Buffered() > 0 && len(args) < head+4*maxBatch {
			continue
		}
		if len(args) > head {
			args[head-1] = strconv.FormatInt(newest, 10)
			if _, err := r.do(args...); err != nil {
				return err
			}
		}
		args = args[:head]
		fmt.Fprintln(conn, taken)
	}
}
