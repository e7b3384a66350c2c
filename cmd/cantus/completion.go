package main

import (
	"context"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cantus-bus/cantus/cluster/report"
	"github.com/cantus-bus/cantus/cmd/cantus/contexts"
	"github.com/cantus-bus/cantus/configs"
	"github.com/cantus-bus/cantus/internal/config"
	"github.com/cantus-bus/cantus/subtree/plan/compare"
	"github.com/cantus-bus/cantus/tipstore/heapbench"
	"github.com/cantus-bus/cantus/tipstore/profile"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// completionTime is how long the shell waits for the cluster at most.
const completionTime = time.Second

// argCompletions returns what the shell offers for the arguments of each command that has any.
func (a *app) argCompletions() map[string]cobra.CompletionFunc {
	return map[string]cobra.CompletionFunc{
		"backup":           folders,
		"bench recover":    a.topics(true),
		"bench split":      files(),
		"config check":     first(files("yaml", "yml")),
		"config example":   first(words(configs.Names()...)),
		"config print":     first(files("yaml", "yml")),
		"context add":      cobra.NoFileCompletions, // a new name
		"context remove":   first(a.contextNames),
		"context use":      first(a.contextNames),
		"get":              a.topics(true),
		"group redrive":    a.groupAndLetters,
		"group remove":     first(a.groupNames),
		"group rewind":     first(a.groupNames),
		"group show":       first(a.groupNames),
		"node add":         first(a.nodes(false)),
		"node remove":      first(a.nodes(true)),
		"plan show":        first(a.partitions),
		"processor remove": first(a.processorNames),
		"processor rewind": first(a.processorNames),
		"processor show":   first(a.processorNames),
		"processor travel": first(a.processorNames),
		"lab":              files(),
		"pub":              first(a.topics(false)),
		"recover":          folders,
		"replay":           files(),
		"restore":          folders,
		"sub":              a.topics(true),
		"topics":           first(a.topics(true)),
	}
}

// flagCompletions returns what the shell offers for the values of flags. A flag of a single command
// may have an entry of its own. Flags for numbers and durations have none.
func (a *app) flagCompletions() map[string]cobra.CompletionFunc {
	none := cobra.FixedCompletions(nil, cobra.ShellCompDirectiveNoFileComp)
	return map[string]cobra.CompletionFunc{
		"--after":              none, // printed with the page before
		"--algorithms":         list(words(append(compare.Names(), "all")...)),
		"--also":               folders,
		"--at":                 a.nodes(true),
		"--budgets":            none, // numbers
		"--config":             files("yaml", "yml"),
		"--contains":           none,
		"--context":            a.contextNames,
		"--contexts":           files("yaml", "yml"),
		"--data":               folders,
		"--deliver-at":         words("30s", "5m", "1h"),
		"--file":               cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault),
		"--from":               words("now", "first", "-5m", "-1h"),
		"--header":             none, // KEY=VALUE
		"--heap":               list(words(append(heapbench.Names(), "all", "none")...)),
		"--http":               list(a.addresses(httpOf)),
		"--interleave":         words("random", "round-robin", "16"),
		"--listen":             none,
		"--min-seq":            none, // a position
		"--min-store":          words("0", "64KiB", "1MiB"),
		"--on-fork":            words("stop", "resume", "restart"),
		"lab --out":            files("html"),
		"--payload":            words("text", "random"),
		"--seq":                none, // a position
		"--server":             list(a.addresses(serversOf)),
		"--shape":              list(words(append(profile.Shapes(), partitionsShape, "all")...)),
		"--set":                configKeys,
		"--sort":               words(httpapi.TopicSorts...),
		"--speed":              words("max", "original", "20x"),
		"--state":              cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault),
		"--to":                 words("forever", "caught-up"),
		"leader transfer --to": a.nodes(true),

		"group rewind --to":     words("first", "now", "-5m", "-1h"),
		"processor rewind --to": a.checkpointPositions("first", "now", "-5m", "-1h"),
		"processor travel --to": a.checkpointPositions(),
	}
}

// addCompletions tells the shell what to offer for the arguments and flags of all commands. Without
// an entry, it offers nothing.
func (a *app) addCompletions(root *cobra.Command) {
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	args, flags := a.argCompletions(), a.flagCompletions()
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		name := strings.TrimPrefix(cmd.CommandPath(), "cantus ")
		cmd.ValidArgsFunction = args[name]
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			offer := flags[name+" --"+f.Name]
			if offer == nil {
				offer = flags["--"+f.Name]
			}
			if offer != nil {
				_ = cmd.RegisterFlagCompletionFunc(f.Name, offer) // fails only for unknown flags
			}
		})
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(root)
}

// words offers fixed values.
func words(values ...string) cobra.CompletionFunc {
	return cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)
}

// files offers files with one of the extensions, or all files if there are none.
func files(extensions ...string) cobra.CompletionFunc {
	if len(extensions) == 0 {
		return first(cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault))
	}
	return cobra.FixedCompletions(extensions, cobra.ShellCompDirectiveFilterFileExt)
}

func folders(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveFilterDirs
}

// first offers something only for the first argument.
func first(offer cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, text string) (
		[]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return offer(cmd, args, text)
	}
}

// list offers values for the last element of a list that is separated by commas.
func list(offer cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, text string) (
		[]string, cobra.ShellCompDirective) {
		before := text[:strings.LastIndexByte(text, ',')+1]
		values, directive := offer(cmd, args, text[len(before):])
		for i := range values {
			values[i] = before + values[i]
		}
		return values, directive
	}
}

func configKeys(*cobra.Command, []string, string) (keys []string, _ cobra.ShellCompDirective) {
	for _, key := range config.Keys() {
		keys = append(keys, key.Path+"=")
	}
	return keys, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

// contexts returns the named clusters, or none if the file cannot be read.
func (a *app) contexts(cmd *cobra.Command) []contexts.Context {
	_ = a.fromEnvironment(cmd) // a wrong variable changes nothing
	if file, _, err := a.loadContexts(); err == nil {
		return file.Contexts
	}
	return nil
}

func (a *app) contextNames(cmd *cobra.Command, _ []string, _ string) (names []string,
	_ cobra.ShellCompDirective) {
	for _, c := range a.contexts(cmd) {
		names = append(names, c.Name)
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

func httpOf(c contexts.Context) []string    { return c.HTTP }
func serversOf(c contexts.Context) []string { return c.Servers }

// addresses offers the addresses of one kind that contexts have.
func (a *app) addresses(of func(contexts.Context) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, _ string) (
		all []string, _ cobra.ShellCompDirective) {
		for _, c := range a.contexts(cmd) {
			all = append(all, of(c)...)
		}
		return all, cobra.ShellCompDirectiveNoFileComp
	}
}

// quickly requests path from the cluster that the unfinished command line names. If there is no
// answer, v stays as it is: an error message would only disturb the user's typing.
func (a *app) quickly(cmd *cobra.Command, path string, v any) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTime)
	defer cancel()
	if a.fromEnvironment(cmd) == nil {
		_ = a.get(ctx, completionTime, path, v)
	}
}

// nodes offers the names of the members of the cluster, or of the other nodes. If a node has no
// name, it offers the id.
func (a *app) nodes(members bool) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, _ string) (
		names []string, _ cobra.ShellCompDirective) {
		var answer struct{ Nodes []report.NodeStatus }
		a.quickly(cmd, "/v1/nodes", &answer)
		for _, n := range answer.Nodes {
			if n.IsMember() != members {
				continue
			}
			if n.Name == "" {
				names = append(names, n.ID)
			} else {
				names = append(names, cobra.CompletionWithDesc(n.Name, n.Role+" "+n.ID))
			}
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

func (a *app) partitions(cmd *cobra.Command, _ []string, text string) (names []string,
	_ cobra.ShellCompDirective) {
	var plans httpapi.PlanList
	path := "/v1/plan"
	if text != "" {
		// Begin just before text, so that the page has text itself.
		before := text[:len(text)-1] + string([]byte{text[len(text)-1] - 1, 0xff})
		path += "?after=" + url.QueryEscape(before)
	}
	a.quickly(cmd, path, &plans)
	for _, p := range plans.Partitions {
		names = append(names, p.Partition)
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// topics offers the next segments of a topic, as shells do for folders. If filters is true, it also
// offers the whole subtree.
func (a *app) topics(filters bool) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, text string) (
		names []string, _ cobra.ShellCompDirective) {
		subtree := text[:strings.LastIndexByte(text, '/')+1] + "**"
		query := url.Values{"filter": {subtree}, "depth": {"1"}, "limit": {"10000"}}
		var page httpapi.TopicPage
		a.quickly(cmd, "/v1/topics?"+query.Encode(), &page)
		directive := cobra.ShellCompDirectiveNoFileComp
		if filters && len(page.Topics) > 0 && strings.HasPrefix(subtree, text) {
			names = append(names, subtree)
		}
		for _, t := range page.Topics {
			if !strings.HasPrefix(t.Topic, text) {
				continue
			}
			if t.Children > 0 {
				t.Topic += "/"
				directive |= cobra.ShellCompDirectiveNoSpace
			}
			names = append(names, t.Topic)
		}
		return names, directive
	}
}
