package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/cmd/cantus/daemon"
	"github.com/cantus-bus/cantus/configs"
	"github.com/cantus-bus/cantus/internal/background"
	"github.com/cantus-bus/cantus/internal/config"
	"github.com/cantus-bus/cantus/internal/vfs"
)

type serveFlags struct {
	config, data string
	dev          bool
	set          []string
}

func (a *app) serveCmd() *cobra.Command {
	var f serveFlags
	cmd := &cobra.Command{
		Use:   "serve (--config FILE | --dev)",
		Short: "Run a node",
		Long: `Run a node until it gets SIGINT or SIGTERM. When the node is ready it prints one
line to standard output. Logs go to standard error.

The environment and --set override configuration keys: CANTUS_TIP_SIZE=64MiB and
--set tip.size=64MiB do the same. "cantus config print" lists all keys.`,
		Example: `  cantus serve --dev
  cantus serve --config /etc/cantus.yaml   # "cantus config example" has some
  CANTUS_LISTEN_CLIENT=127.0.0.1:5790 cantus serve --dev --data ./data`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if (f.config == "") == !f.dev {
				return usagef("serve: give either --config FILE or --dev")
			}
			return a.serve(cmd.Context(), f)
		},
	}
	p := cmd.Flags()
	p.StringVar(&f.config, "config", "", "configuration file")
	p.BoolVar(&f.dev, "dev", false,
		"run a single node on loopback with default ports, to try things out")
	p.StringVar(&f.data, "data", "",
		"data folder (node.data); --dev uses a temporary one by default and removes it at exit")
	setFlag(cmd, &f.set)
	return cmd
}

func (a *app) serve(ctx context.Context, f serveFlags) (err error) {
	if f.dev && f.data == "" {
		if f.data, err = os.MkdirTemp("", "cantus-dev-"); err != nil {
			return fmt.Errorf("make a temporary data folder: %w", err)
		}
		defer func() { err = errors.Join(err, os.RemoveAll(f.data)) }()
	}
	loaded, err := a.loadConfig(f)
	if err != nil {
		return err
	}
	o := daemon.Options{
		Config:  loaded,
		Version: buildVersion(),
		Logger:  newLogger(loaded.Config.Logging, a.Err),
	}
	for _, text := range loaded.Config.Warnings() {
		o.Logger.Warn(text)
	}
	background.Enable()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go vfs.FreeInSteps(ctx)
	return daemon.Run(ctx, o, func(d *daemon.Daemon) {
		if f.dev {
			a.warnOtherContext(o.Logger, d.ClientAddr())
		}
		a.Printf("ready: node %s, client %s, http http://%s", d.NodeID(), d.ClientAddr(),
			d.HTTPAddr())
		if f.dev {
			a.Note("open the http address in a browser to see the console")
		}
	})
}

// warnOtherContext warns if commands would not reach the node at addr because of a context. Whoever
// tries things out would otherwise do that in a real cluster.
func (a *app) warnOtherContext(log hclog.Logger, addr string) {
	if c, err := a.cluster(); err == nil && c.Context != "" && !slices.Contains(c.Servers, addr) {
		log.Warn(fmt.Sprintf("other commands go to the cluster of context %s: to use this node, "+
			"give them --server %s", c.Context, addr))
	}
}

func (a *app) loadConfig(f serveFlags) (*config.Loaded, error) {
	flags, err := parseSet(f.set)
	if err != nil {
		return nil, err
	}
	if f.data != "" {
		flags = append([]config.Flag{{Name: "--data", Path: "node.data", Value: f.data}}, flags...)
	}
	if f.dev {
		file, err := configs.Read(configs.Dev)
		if err != nil {
			return nil, err
		}
		return config.Load(config.Inputs{
			Name:    "configs/" + configs.Dev,
			File:    file,
			Environ: a.environ,
			Flags:   flags,
		})
	}
	return config.LoadFile(f.config, a.environ, flags)
}

func newLogger(c config.Logging, w io.Writer) hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{
		Name:       "cantus",
		Level:      hclog.LevelFromString(c.Level),
		JSONFormat: c.JSON,
		Output:     w,
		Exclude:    isNoise(hclog.LevelFromString(c.Level)),
	})
}

// waitNoise are messages that raft repeats every few seconds while it has no majority. They would
// hide what the node itself says about that.
var waitNoise = []string{
	"no known peers, aborting election",
	"entering candidate state",
	"Election timeout reached, restarting election",
	"failed to make requestVote RPC",
	"pre-vote campaign failed, waiting for election timeout",
}

// isNoise returns a filter for the log. It drops nothing if people look for details.
func isNoise(level hclog.Level) func(hclog.Level, string, ...any) bool {
	return func(_ hclog.Level, message string, _ ...any) bool {
		return level >= hclog.Info && slices.Contains(waitNoise, message)
	}
}
