package addoncli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/internal/addons/state"
)

// clusterPlan is an add-on's state in one of several clusters.
type clusterPlan struct {
	contexts.Row

	// Addon is nil if the cluster has failed, or does not have the add-on.
	Addon *client.AddonDetails `json:"addon,omitempty"`
	// Plan is nil if none is pending.
	Plan *client.Plan `json:"plan,omitempty"`
}

// diffSeveral is `addon diff` for several clusters.
func (c commands) diffSeveral(cmd *cobra.Command, clusters []*contexts.Cluster, args []string) error {
	ctx := cmd.Context()
	name := args[0]

	_, plans, err := c.readPlans(ctx, clusters, name, func(cluster *contexts.Cluster, a client.AddonDetails) (plan client.Plan, err error) {
		synced, err := comparePending(ctx, cluster.API, a, cluster.Warn, func() (err error) {
			plan, err = cluster.API.Plan(ctx, name)

			return err
		})
		if synced != nil {
			return client.Plan{}, nil
		}

		return plan, err
	})
	if err != nil {
		return err
	}

	if wantsJSON(cmd) {
		return cli.PrintJSON(cmd.OutOrStdout(), map[string][]clusterPlan{"clusters": plans})
	}

	if err := c.printDistinct(cmd, plans); err != nil {
		return err
	}

	t := cli.NewTable(cmd.OutOrStdout(), "CLUSTER", "PLAN", "WAITING", "STATUS")
	for _, p := range plans {
		t.Row(p.Cluster, fmt.Sprintf("%.*s", hashWidth, p.hash()), p.waitingFor(), p.status())
	}

	return t.Flush()
}

// planReader returns an add-on's pending plan in a cluster. If there is none, the plan has no hash.
type planReader func(*contexts.Cluster, client.AddonDetails) (client.Plan, error)

// readPlans returns the distinct clusters, and an add-on's state in each. It fails only if all are known to lack the add-on.
func (c commands) readPlans(ctx context.Context, clusters []*contexts.Cluster, name string, read planReader) ([]*contexts.Cluster, []clusterPlan, error) {
	clusters, plans := contexts.Each(ctx, clusters, func(cluster *contexts.Cluster) (clusterPlan, error) {
		a, err := c.awaitReconciled(ctx, cluster.API, name, cluster.Warn)

		switch {
		case errors.Is(err, client.ErrUnknownAddon):
			return clusterPlan{}, nil
		case err != nil:
			return clusterPlan{}, err
		case waitsBehindSync(a): // the plan is that of the running sync, and waiting would delay the other clusters
			return clusterPlan{Addon: &a}, nil
		}

		plan, err := read(cluster, a)
		if err != nil {
			return clusterPlan{}, err
		}

		// A refresh may have changed the status.
		if a, err = cluster.API.Addon(ctx, name); err != nil || plan.Hash == "" {
			return clusterPlan{Addon: &a}, err
		}

		return clusterPlan{Addon: &a, Plan: &plan}, nil
	})

	for i, cluster := range clusters {
		plans[i].Row = cluster.Row()
	}

	if !slices.ContainsFunc(plans, func(p clusterPlan) bool { return p.Addon != nil || p.Error != "" }) {
		return nil, nil, fmt.Errorf("no cluster has the add-on %s%s", name, listHint)
	}

	return clusters, plans, nil
}

// printDistinct prints each distinct diff once, under the names of its clusters. Equal diffs have different hashes,
// because a hash also covers the state of the cluster.
func (c commands) printDistinct(cmd *cobra.Command, plans []clusterPlan) error {
	var diffs []string

	clustersOf := map[string][]string{}

	for _, p := range plans {
		if p.Plan == nil {
			continue
		}

		diff := state.FormatCounts(p.Plan.Counts) + "\n" + state.FormatChanges(p.Plan)
		if clustersOf[diff] == nil {
			diffs = append(diffs, diff)
		}

		clustersOf[diff] = append(clustersOf[diff], p.Cluster)
	}

	var all []byte
	for _, diff := range diffs {
		all = fmt.Appendf(all, "== %s: %s\n", strings.Join(clustersOf[diff], ", "), diff)
	}

	return c.writePlan(cmd, all)
}

func (p clusterPlan) hash() string { return cmp.Or(p.Plan, &client.Plan{}).Hash }

func (p clusterPlan) waitingFor() string {
	return waitingFor(cmp.Or(p.Addon, &client.AddonDetails{}).Addon)
}

func (p clusterPlan) status() string {
	if p.Error != "" || p.Addon == nil {
		return cmp.Or(p.Error, "not installed")
	}

	return cli.ShortCommits(oneLine(describePhase(p.Addon.Addon)))
}
