package leasecli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/internal/pkg/text"
)

// clusterStatus is one cluster in the output of `fairlead status` for several.
type clusterStatus struct {
	contexts.Row
	fleet
	installation
}

// withSeveralStatuses adds the form for several clusters to `fairlead status`.
func withSeveralStatuses(cmd *cobra.Command, output *cli.Output, check, strict *bool) *cobra.Command {
	return contexts.AllowSeveral(cmd, func(cmd *cobra.Command, clusters []*contexts.Cluster, args []string) error {
		if len(args) > 0 {
			return errors.New("a proxy's name takes one context")
		}

		if err := output.Check(cli.Text, cli.JSON); err != nil {
			return err
		}

		ctx := cmd.Context()
		clusters, statuses := contexts.Each(ctx, clusters, func(c *contexts.Cluster) (s clusterStatus, err error) {
			s.installation, err = readInstallation(ctx, c.API)
			if err != nil {
				return s, err
			}

			s.Proxies, err = c.API.Proxies(ctx)
			s.Count = len(s.Proxies)

			return s, err
		})

		// A failed check changes only the exit code, because the rows have its reasons.
		for i, c := range clusters {
			statuses[i].Row = c.Row()
			if *check || *strict {
				c.Err = cmp.Or(c.Err, statuses[i].check(*strict))
			}
		}

		if *output == cli.JSON {
			return cli.PrintJSON(cmd.OutOrStdout(), map[string][]clusterStatus{"clusters": statuses})
		}

		return printStatuses(cmd.OutOrStdout(), statuses)
	}, "cooling-down", "cooling-down-for")
}

// printStatuses prints a row for each cluster, then the add-ons that are not simply up to date, and then a row for each
// thing that needs attention.
func printStatuses(w io.Writer, statuses []clusterStatus) error {
	t := cli.NewTable(w, "CLUSTER", "STATE", "PROXIES", "FROZEN", "MESSAGE")
	for _, s := range statuses {
		t.Row(s.Cluster, s.state(), s.readyProxies(), s.describeFreeze(), cmp.Or(s.Error, s.describeGit()))
	}

	printAddonStates(t, statuses)

	if slices.ContainsFunc(statuses, func(s clusterStatus) bool { return len(s.Attention) > 0 }) {
		t.Row()
		t.Row("CLUSTER", "SEVERITY", "NEEDS ATTENTION")
	}

	for _, s := range statuses {
		for _, a := range s.Attention {
			t.Row(s.Cluster, a.Severity, a.Subject()+": "+a.Title)
		}
	}

	return t.Flush()
}

// printAddonStates omits the add-ons that are up to date and healthy. Clusters with equal states share a row.
func printAddonStates(t cli.Table, statuses []clusterStatus) {
	var distinct []localAddon

	clustersOf := map[localAddon][]string{}

	for _, s := range statuses {
		for _, a := range s.Addons {
			fine := a.State == client.StateUpToDate && a.Health == "Healthy"
			if fine || a.State == client.StateNotSelected {
				continue
			}

			if clustersOf[a] == nil {
				distinct = append(distinct, a)
			}

			clustersOf[a] = append(clustersOf[a], s.Cluster)
		}
	}

	if len(distinct) == 0 {
		return
	}

	slices.SortStableFunc(distinct, func(a, b localAddon) int { return strings.Compare(a.Name, b.Name) })
	t.Row()
	t.Row("ADD-ON", "CLUSTERS", "STATE", "VERSION", "HEALTH", "NOTES", "MESSAGE")

	for _, a := range distinct {
		notes := client.ClusterGroup{AddonState: a.AddonState, Until: a.Until}.NotesWithTime()
		t.Row(brief(a.Name), strings.Join(clustersOf[a], ", "), brief(a.StateText()), brief(a.Version), brief(a.Health), brief(notes), brief(a.Message))
	}
}

// brief abbreviates the commit IDs in an untrusted text, and puts it on one line.
func brief(s string) string { return cli.ShortCommits(text.Line(s)) }

// state agrees with --check and --strict, except that it also warns of an unreachable followed cluster.
func (s clusterStatus) state() string {
	switch {
	case s.Error != "":
		return client.ComponentUnknown
	case s.check(false) != nil:
		return client.SeverityFailure
	case s.check(true) != nil, slices.ContainsFunc(s.Followed, isDown):
		return client.SeverityWarning
	}

	return "OK"
}

func (s clusterStatus) readyProxies() string {
	if s.Error != "" {
		return ""
	}

	ready := slices.DeleteFunc(slices.Clone(s.Proxies), func(p client.ProxyStatus) bool { return !p.Lendable })

	return fmt.Sprintf("%d/%d", len(ready), s.Count)
}

func (s clusterStatus) describeFreeze() string {
	switch {
	case s.Freeze == nil:
		return ""
	case s.Freeze.Frozen:
		return "yes: " + s.Freeze.Reason
	}

	return "no"
}

func isDown(c client.Component) bool { return c.State == client.ComponentDown }

// describeGit lists the followed clusters that are not Up, and then the distinct messages of the GitSyncs, because those
// of one repository usually agree.
func (s clusterStatus) describeGit() string {
	var followed, parts []string

	for _, c := range s.Followed {
		if c.NeedsAttention() {
			followed = append(followed, "follow/"+c.Name+": "+c.Message)
		}
	}

	for _, g := range s.GitSyncs {
		parts = append(parts, g.Message)
	}

	slices.Sort(parts)

	return strings.Join(append(followed, slices.Compact(parts)...), " | ")
}
