package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cantus-bus/cantus/cluster/recovery"
)

// TestRecoverCommand checks that recover shows what a node's folder has, and makes a new cluster
// with the same stream from it. If messages are missing, it says so and requires --partial.
func TestRecoverCommand(t *testing.T) {
	path, _ := smallStream(t, 3_000)
	old, data := filepath.Join(t.TempDir(), "old"), filepath.Join(t.TempDir(), "new")
	s := startServer(t, append([]string{"--data", old}, withHistory...)...)
	must(t, cantus(t, s.env, "replay", path, "--payload", "random"))
	must(t, cantus(t, s.env, "snapshot"))
	must(t, cantus(t, s.env, "pub", "a/b", "behind the snapshot"))
	want := everything(t, s)
	if r := cantus(t, noServer, "recover", old); r.code != 1 ||
		!strings.Contains(r.err, "held by a running node") {
		t.Errorf("the folder of a running node: %+v", r)
	}
	if r := s.stop(); r.code != 0 {
		t.Fatalf("stop: %+v", r)
	}
	r := must(t, cantus(t, noServer, "recover", old))
	if !strings.Contains(r.out, "seq 1 to 3001") {
		t.Errorf("without --data: %s", r.out)
	}
	recovered := decode[recovery.Result](t,
		must(t, cantus(t, noServer, "recover", old, "--data", data, "--json")))
	if recovered.Seq != 3001 || recovered.Missing != "" || recovered.Restored == nil ||
		recovered.Restored.Seq != 3001 {
		t.Errorf("%+v", recovered)
	}
	again := startServer(t, append([]string{"--data", data}, withHistory...)...)
	if got := everything(t, again); got != want {
		t.Errorf("read %d bytes from the new cluster, %d from the old", len(got), len(want))
	}
	if err := os.RemoveAll(filepath.Join(old, "raft")); err != nil {
		t.Fatal(err)
	}
	r = cantus(t, noServer, "recover", old, "--data", data+"2")
	if r.code != 1 || !strings.Contains(r.err, "up to seq 3000, add --partial") {
		t.Errorf("without a log: %+v", r)
	}
	r = must(t, cantus(t, noServer, "recover", old, "--data", data+"2", "--partial"))
	if !strings.Contains(r.out, "after the snapshot is missing") ||
		!strings.Contains(r.out, "new cluster") {
		t.Errorf("without a log, with --partial: %s", r.out)
	}
}
