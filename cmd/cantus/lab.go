package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/internal/units"
	"github.com/cantus-bus/cantus/subtree/plan"
	"github.com/cantus-bus/cantus/subtree/plan/lab"
	"github.com/cantus-bus/cantus/transport/console"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// maxLabBudgets limits the stops of the lab's slider. Each takes time and memory.
const maxLabBudgets = 32

func (a *app) labCmd() *cobra.Command {
	var listen, out string
	var budgets []int
	cmd := &cobra.Command{
		Use:   "lab [FILE...]",
		Short: "See ways to split a recorded stream side by side, in a browser",
		Long: `Serve a page that shows how several algorithms split the topics of recorded
streams into stores, and what reads then cost. Its figures are those of
"cantus bench split". Without FILE, use the built-in sample. The console of a
node has the same page for the topics of its cluster.

A file is text, or text compressed with gzip. After a header line, each line is
a message, sorted by time: unix_seconds TAB topic TAB bytes.

With --out, compute everything and write one page that needs no server. It has
the names of topics. It lacks the lens, and the smallest topics of large trees.`,
		Example: `  cantus lab
  cantus lab stream.tsv.gz --budgets 4,16 --out lab.html`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, files []string) error {
			if err := checkLabFlags(budgets, out, files); err != nil {
				return err
			}
			sources, err := a.labSources(cmd.Context(), files, budgets)
			if err != nil {
				return err
			}
			l := lab.New(sources...)
			defer l.Close()
			if out != "" {
				return a.writeLab(cmd.Context(), l, sources, out)
			}
			return a.serveLab(cmd.Context(), l, listen)
		},
	}
	f := cmd.Flags()
	f.StringVar(&listen, "listen", "127.0.0.1:0", "address of the page; port 0 is any free port")
	f.StringVar(&out, "out", "", "write the page to this file instead of serving it")
	f.IntSliceVar(&budgets, "budgets", nil, fmt.Sprintf(
		"stops of the slider, besides %d; empty: choose by the number of topics",
		plan.DefaultBudget))
	return cmd
}

func checkLabFlags(budgets []int, out string, files []string) error {
	if len(budgets) > maxLabBudgets ||
		slices.ContainsFunc(budgets, func(b int) bool { return b < 1 || b > plan.MaxStores }) {
		return usagef("--budgets: want at most %d numbers from 1 to %d", maxLabBudgets,
			plan.MaxStores)
	}
	if out == "" {
		return nil
	}
	if _, err := os.Stat(filepath.Dir(out)); err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	page, _ := os.Stat(out)
	for _, path := range files {
		if file, err := os.Stat(path); err == nil && os.SameFile(file, page) {
			return usagef("--out %s would overwrite a recording: choose another name", out)
		}
	}
	return nil
}

// labSources reads the recordings.
func (a *app) labSources(ctx context.Context, files []string, budgets []int) ([]lab.Source, error) {
	if budgets != nil {
		budgets = slices.Compact(slices.Sorted(slices.Values(append(budgets, plan.DefaultBudget))))
	}
	var sources []lab.Source
	for _, r := range recordings(files) {
		v, err := a.readVolumes(ctx, r)
		if err != nil {
			return nil, err
		}
		// The page may be sent around, so it does not name folders.
		sources = append(sources,
			lab.Source{Name: filepath.Base(r.Name), Volumes: v, Budgets: budgets})
	}
	return sources, nil
}

// serveLab serves the page until ctx ends.
func (a *app) serveLab(ctx context.Context, l *lab.Lab, address string) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("serve the lab: %w: choose another address with --listen", err)
	}
	defer listener.Close()
	host, _, _ := net.SplitHostPort(address)
	server := &http.Server{
		Handler: httpapi.LabHandler(l, []string{host}), ReadHeaderTimeout: 10 * time.Second,
	}
	defer context.AfterFunc(ctx, func() { server.Close() })()
	url := "http://" + listener.Addr().String() + "/"
	if !a.JSON {
		a.Printf("the lab is at %s (Ctrl-C stops it)", url)
	} else if err := a.Line(map[string]string{"url": url}); err != nil {
		return err
	}
	_, _ = l.Overview(ctx, 0) // begins the work before the browser asks
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve the lab: %w", err)
	}
	return nil
}

// writeLab writes the static page.
func (a *app) writeLab(ctx context.Context, l *lab.Lab, sources []lab.Source, path string) error {
	var exports []lab.Export
	for i, source := range sources {
		bar := a.Progress(-1, "planning "+source.Name)
		e, err := l.Export(ctx, i, func(p lab.Progress) { bar.Set(int64(p.Done), int64(p.Steps)) })
		bar.Finish()
		if err != nil {
			return err
		}
		exports = append(exports, e)
	}
	page, err := console.StaticLab(exports)
	if err != nil {
		return err
	}
	if err := os.WriteFile(path, page, 0o666); err != nil {
		return fmt.Errorf("write the lab's page: %w", err)
	}
	if a.JSON {
		return a.Object(map[string]any{"file": path, "bytes": len(page)})
	}
	a.Printf("wrote %s (%s): open it in a browser", path, units.Size(int64(len(page))))
	return nil
}
