package httpapi

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"
)

// unread sends a request, and returns when the answer has begun. It reads only the first byte.
func unread(t *testing.T, addr, request string) {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	fmt.Fprint(conn, request)
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
}

// TestPublisherThatDoesNotRead checks that the request of a client that never reads the answers
// ends.
func TestPublisherThatDoesNotRead(t *testing.T) {
	s, ts := serve(t, newFakeNode(t, "a"), func(o *Options) { o.WriteTimeout = time.Second })
	lines := strings.Repeat(`{"topic":"a","payload":""}`+"\n", 300_000)
	unread(t, strings.TrimPrefix(ts.URL, "http://"), fmt.Sprintf(
		"POST /v1/publish HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", len(lines), lines))
	for end := time.Now().Add(time.Minute); !s.uploads.TryAcquire(maxUploads); {
		if time.Now().After(end) {
			t.Fatal("the server still holds the request")
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// TestUnfinishedPublish checks that a publish whose body does not end is refused after a while, or
// when the server stops.
func TestUnfinishedPublish(t *testing.T) {
	for _, c := range []struct {
		limit time.Duration
		stop  func(*Server)
		want  string
	}{
		{50 * time.Millisecond, func(*Server) {}, "408 Request Timeout"},
		{time.Hour, (*Server).Leave, "503 Service Unavailable"},
	} {
		n := newFakeNode(t, "a")
		s, ts := serve(t, n, func(o *Options) { o.WriteTimeout = c.limit })
		conn, err := net.Dial("tcp", strings.TrimPrefix(ts.URL, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		conn.SetDeadline(time.Now().Add(time.Minute))
		// The server answers "100 Continue" when it begins to read the body.
		fmt.Fprint(conn, "POST /v1/publish HTTP/1.1\r\nHost: localhost\r\nContent-Length: 99\r\n"+
			"Expect: 100-continue\r\n\r\n")
		begun := "HTTP/1.1 100 Continue\r\n\r\n"
		if _, err := io.ReadFull(conn, make([]byte, len(begun))); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintln(conn, `{"topic":"a","payload":""}`)
		c.stop(s)
		line, err := bufio.NewReader(conn).ReadString('\n')
		if err != nil || !strings.Contains(line, c.want) || n.stream.Machine().LastSeq() != 0 {
			t.Errorf("answer %q, %v, last seq %d; want %s", line, err,
				n.stream.Machine().LastSeq(), c.want)
		}
		conn.Close()
	}
}

// TestRefusedPublisherGetsTheReason sends bodies that are refused at their beginning. The client
// reads the answer only after it has sent all, as most do.
func TestRefusedPublisherGetsTheReason(t *testing.T) {
	_, ts := serve(t, newFakeNode(t, "a"), nil)
	body := make([]byte, maxUpload+1)
	for query, want := range map[string]string{
		"":           "413 Request Entity Too Large",
		"?unknown=1": "400 Bad Request",
	} {
		conn, err := net.Dial("tcp", strings.TrimPrefix(ts.URL, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(conn, "POST /v1/publish%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n",
			query, len(body))
		if _, err := conn.Write(body); err != nil {
			t.Errorf("%s: send the body: %v", want, err)
		}
		if line, err := bufio.NewReader(conn).ReadString('\n'); !strings.Contains(line, want) {
			t.Errorf("answer %q, %v, want %s", line, err, want)
		}
		conn.Close()
	}
}

// TestPublisherThatHangsUp checks that a request is published as a whole, although the client
// closes its side of the connection after the last line, as some programs do.
func TestPublisherThatHangsUp(t *testing.T) {
	n := newFakeNode(t, "a")
	_, ts := serve(t, n, nil)
	conn, err := net.Dial("tcp", strings.TrimPrefix(ts.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	n.submitting = func(ctx context.Context) {
		conn.(*net.TCPConn).CloseWrite()
		select {
		case <-ctx.Done():
		case <-time.After(100 * time.Millisecond): // long enough for the server to notice
		}
	}
	line := `{"topic":"a","payload":"` + strings.Repeat("x", batchBytes) + `"}` + "\n"
	fmt.Fprintf(conn, "POST /v1/publish HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s",
		2*len(line), line+line)
	_, _ = io.Copy(io.Discard, conn)
	if seq := n.stream.Machine().LastSeq(); seq != 2 {
		t.Errorf("%d messages were published, want 2", seq)
	}
}

// oneConn is a listener that accepts one connection without buffers, on which each write waits for
// the other side.
type oneConn struct {
	net.Listener
	conns chan net.Conn
	close func()
}

func (l *oneConn) Accept() (net.Conn, error) {
	if c, ok := <-l.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l *oneConn) Close() error {
	l.close()
	return nil
}

// TestReaderThatDoesNotReadDelaysNoShutdown checks that a shutdown does not wait for clients that
// do not read.
func TestReaderThatDoesNotReadDelaysNoShutdown(t *testing.T) {
	for _, path := range []string{"/v1/subscribe?filter=a", "/v1/openapi.yaml"} {
		s := NewServer(Options{Node: newFakeNode(t, "a"), WriteTimeout: time.Hour})
		client, server := net.Pipe()
		l := &oneConn{conns: make(chan net.Conn, 1)}
		l.close = sync.OnceFunc(func() { close(l.conns) })
		l.conns <- server
		served := make(chan error, 1)
		go func() { served <- s.Serve(l) }()
		fmt.Fprintf(client, "GET %s HTTP/1.1\r\nHost: localhost\r\n\r\n", path)
		if _, err := client.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		err := s.Shutdown(ctx)
		cancel()
		if err := errors.Join(err, s.Close()); err != nil {
			t.Errorf("%s: %v", path, err)
		}
		client.Close()
		if err := <-served; err != nil {
			t.Error(err)
		}
	}
}
