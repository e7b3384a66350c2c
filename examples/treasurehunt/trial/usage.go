package trial

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	_ "net/http/pprof" // adds its routes to http.DefaultServeMux
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// usage is what a process has used since its start.
type usage struct {
	At             time.Time
	Allocated      uint64 // bytes
	Resident, Peak uint64 // bytes of memory: now and at most; 0 except on Linux
	CPU            time.Duration
	Collections    uint32
}

// ServeDebug serves profiles and the usage of this process at an address, until ctx ends. It serves
// nothing if addr is empty. The caller may add routes to the mux.
func ServeDebug(ctx context.Context, addr string) (*http.ServeMux, error) {
	mux := http.NewServeMux()
	if addr == "" {
		return mux, nil
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	mux.Handle("/debug/pprof/", http.DefaultServeMux)
	mux.HandleFunc("/usage", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(ownUsage())
	})
	s := &http.Server{Handler: mux}
	context.AfterFunc(ctx, func() { s.Close() })
	go s.Serve(l)
	return mux, nil
}

func ownUsage() usage {
	var m runtime.MemStats
	var r syscall.Rusage
	runtime.ReadMemStats(&m)
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &r) // fails only for wrong arguments
	status, _ := os.ReadFile("/proc/self/status")
	size := func(name string) (kib uint64) {
		_, rest, _ := strings.Cut(string(status), name)
		_, _ = fmt.Sscan(rest, &kib)
		return kib << 10
	}
	return usage{At: time.Now(), Allocated: m.TotalAlloc, Resident: size("VmRSS:"),
		Peak: size("VmHWM:"), CPU: time.Duration(r.Utime.Nano() + r.Stime.Nano()),
		Collections: m.NumGC}
}

var web = &http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}

// get returns the JSON at a path of a server.
func get[T any](addr, path string) (value T, err error) {
	r, err := web.Get("http://" + addr + path)
	if err != nil {
		return value, err
	}
	defer r.Body.Close()
	if err := json.NewDecoder(r.Body).Decode(&value); err != nil {
		return value, fmt.Errorf("get %s from %s: %s: %w", path, addr, r.Status, err)
	}
	return value, nil
}
