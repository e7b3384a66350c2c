package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cantus-bus/cantus/client"
	"github.com/cantus-bus/cantus/internal/units"
	"github.com/cantus-bus/cantus/transport/httpapi"
)

// groupsPath is the path of all groups in the control plane.
const groupsPath = "/v1/groups"

func (a *app) groupCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "group",
		Short: "Show, rewind and remove groups of workers; redrive dead letters",
		Long: `A group hands each matching message, a job, to one of its members at a time,
until one acknowledges it. A job that is given up becomes a dead letter. The
first program that joins a group creates it.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.groupListCmd(), a.groupShowCmd(), a.groupRedriveCmd(), a.groupRewindCmd(),
		a.groupRemoveCmd())
	return cmd
}

func (a *app) groupListCmd() *cobra.Command {
	return asList(a, groupsPath, a.printGroups, &cobra.Command{
		Short: "List the groups with lag, jobs in flight and dead letters",
		Long: `List the groups. The lag is the number of messages from the oldest one that a
group needs, also of those that are finished or that the filters do not match.`,
		Example: "  cantus group list",
	})
}

func (a *app) printGroups(list httpapi.GroupList) {
	if len(list.Groups) == 0 {
		a.Note("there are no groups: a program creates one when it first joins it")
		return
	}
	var rows [][]any
	var warnings []string
	for _, g := range list.Groups {
		rows = append(rows, []any{g.Name, g.Lag, g.Ready, g.Delayed, g.InFlight, g.Dead, g.Acked,
			len(g.Members), strings.Join(g.Settings.Filters, " ")})
		warnings = append(warnings, groupWarnings(g)...)
	}
	a.Table([]string{"name", "lag", "ready", "delayed", "in flight", "dead", "acked", "members",
		"filters"}, []int{1, 2, 3, 4, 5, 6, 7}, rows)
	a.List("warnings", warnings)
}

func groupWarnings(g httpapi.Group) (warnings []string) {
	if g.HoldsRetention {
		warnings = append(warnings, g.Name+
			" holds retention up, because it still needs old messages: let its members finish the oldest jobs, or remove it")
	}
	if g.Full {
		warnings = append(warnings, g.Name+" is full: it reads no further until some jobs end")
	}
	return warnings
}

func (a *app) groupShowCmd() *cobra.Command {
	return asShow(a, "group", a.printGroup, &cobra.Command{
		Short: "Show a group with its members, stuck keys and dead letters",
		Long: `Show a group. Its members are those that hold jobs, or got some in the last ten
minutes. A job is stuck if it has failed before, or if it is the oldest and many
jobs of its key wait for it. Only the oldest stuck jobs and dead letters are
listed.`,
		Example: `  cantus group show mail
  cantus group show mail --json`,
	})
}

func (a *app) printGroup(g httpapi.GroupDetail) {
	s, oldest := g.Settings, "none"
	if j := g.Oldest; j != nil {
		oldest = fmt.Sprintf("seq %d", j.Seq)
		if j.Topic != "" {
			oldest += fmt.Sprintf(" in %s, %s old", j.Topic, ageText(j.AgeMS))
		}
	}
	exact := func(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
	a.Fields(
		[2]string{"name", g.Name},
		[2]string{"filters", strings.Join(s.Filters, " ")},
		[2]string{"order", orderText(s.OrderBy)},
		[2]string{"deliveries", fmt.Sprintf("up to %d, with a lease of %v and a back-off of %v to %v",
			s.Deliveries, exact(s.LeaseMS), exact(s.BackoffMS), exact(s.MaxBackoffMS))},
		[2]string{"limits", fmt.Sprintf("%s in flight, %d for each member",
			units.Counted(s.MaxInFlight, "job"), s.MaxPerMember)},
		[2]string{"position", groupPlaceText(g.GroupPlace)},
		[2]string{"lag", lagText(g.Lag)},
		[2]string{"unfinished", fmt.Sprintf("%d: %d in flight, %d ready, %d delayed, %d waiting",
			g.Jobs, g.InFlight, g.Ready, g.Delayed, g.Jobs-g.InFlight-g.Ready-g.Delayed)},
		[2]string{"oldest job", oldest},
		[2]string{"acked", fmt.Sprint(g.Acked)},
		[2]string{"dead letters", fmt.Sprintf("%d in %s", g.Dead, s.DeadLetters)},
	)
	printRows(a, g.Members, []string{"member", "in flight", "last lease"}, []int{1, 2},
		func(m httpapi.GroupMember) []any {
			return []any{m.Name, m.InFlight, agoText(m.LastLease)}
		})
	printRows(a, g.Stuck, []string{"stuck", "seq", "age", "attempts", "behind", "held by"},
		[]int{1, 2, 3, 4}, stuckRow)
	printRows(a, g.DeadLetters, []string{"dead letter", "topic", "reason"}, []int{0},
		func(l httpapi.DeadLetter) []any {
			return []any{l.Seq, l.Topic, printable([]byte(l.Reason))}
		})
	a.List("warnings", groupWarnings(g.Group))
}

func groupPlaceText(p httpapi.GroupPlace) string {
	return fmt.Sprintf("%s (seq %d)", p.Position, p.Seq)
}

func stuckRow(j httpapi.GroupJob) []any {
	behind := fmt.Sprint(j.Behind)
	if j.Parked {
		behind += "+"
	}
	return []any{cmp.Or(j.Key, j.Topic), j.Seq, ageText(j.AgeMS), j.Attempts, behind,
		cmp.Or(j.Member, "-")}
}

// ageText returns the age of a job. 0 means that it is not known.
func ageText(ms int64) string {
	if ms == 0 {
		return "-"
	}
	return units.Age(time.Duration(ms) * time.Millisecond)
}

func orderText(segments int) string {
	switch client.Order(segments) {
	case client.Unordered:
		return "none"
	case client.ByTopic:
		return "by topic"
	case 1:
		return "by the first segment of the topic"
	}
	return fmt.Sprintf("by the first %d segments of the topic", segments)
}

func (a *app) groupNames(cmd *cobra.Command, _ []string, _ string) (names []string,
	_ cobra.ShellCompDirective) {
	var list httpapi.GroupList
	a.quickly(cmd, groupsPath+"?allow_stale=true", &list)
	for _, g := range list.Groups {
		names = append(names, g.Name)
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
