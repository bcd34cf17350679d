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
)

// runSeveral is `addon sync` for several clusters. It approves only the plans that wait for nothing but an approval,
// because an approval would also end a wait for a followed cluster.
func (s *syncOptions) runSeveral(cmd *cobra.Command, clusters []*contexts.Cluster, args []string) error {
	ctx := cmd.Context()

	clusters, plans, err := s.readPlans(ctx, clusters, args[0], func(c *contexts.Cluster, a client.AddonDetails) (client.Plan, error) {
		a, err := s.fetchInOne(ctx, c, a)
		if err != nil || a.WaitingFor != waitingForApproval {
			return client.Plan{}, err
		}

		// Its plan would apply the change again that a person or a failure has undone there.
		if a.Rollback != nil {
			c.Warn("warning: left out, because it is rolled back; to end the rollback, sync with only this context")
			return client.Plan{}, nil
		}

		if a.Rejected != "" {
			c.Warn("warning: this plan includes a rejected change: " + sanitize(a.Rejected))
		}

		return c.API.Plan(ctx, a.Name)
	})
	if err != nil {
		return err
	}

	if err := errors.Join(s.printDistinct(cmd, plans), s.confirmSeveral(cmd, clusters, plans)); err != nil {
		return err
	}

	_, results := contexts.Each(ctx, clusters, func(c *contexts.Cluster) (string, error) {
		p := plans[slices.Index(clusters, c)]
		if p.Plan == nil {
			return "not approved: " + p.status(), nil
		}

		return s.approveShown(ctx, c, args[0], p.Plan.Hash)
	})

	t := cli.NewTable(cmd.OutOrStdout(), "CLUSTER", "RESULT")
	for i, c := range clusters {
		t.Row(c.Name, cmp.Or(c.Row().Error, results[i]))
	}

	return t.Flush()
}

// fetchInOne has the add-on read git in one of several clusters, and returns it afterwards.
func (s *syncOptions) fetchInOne(ctx context.Context, c *contexts.Cluster, before client.AddonDetails) (client.AddonDetails, error) {
	if before.Suspended || before.Deleting {
		return before, nil
	}

	found, err := c.API.Fetch(ctx, before.Name)

	switch {
	case isUnsupported(err):
		return before, nil
	case err != nil:
		return before, err
	case s.yes && found.Addon.WaitingFor == waitingForApproval && found.Plan != before.Plan.Hash:
		return before, fmt.Errorf("%s %s", sanitize(found.Message), contextFlag(c.Name))
	case found.Problem != "":
		c.Warn("warning: the add-on may not match git: " + sanitize(found.Problem))
	}

	return found.Addon, nil
}

// confirmSeveral asks once. It first names the clusters that are left out, which may change the answer.
func (s *syncOptions) confirmSeveral(cmd *cobra.Command, clusters []*contexts.Cluster, plans []clusterPlan) error {
	if s.yes || !slices.ContainsFunc(plans, func(p clusterPlan) bool { return p.Plan != nil }) {
		return nil
	}

	var approving []string

	for _, p := range plans {
		if p.Plan == nil {
			cmd.PrintErrln(p.Cluster + " is left out: " + p.status())
		} else {
			approving = append(approving, p.Cluster)
		}
	}

	isTerminalBusy := slices.ContainsFunc(clusters, func(c *contexts.Cluster) bool { return errors.Is(c.Err, contexts.ErrTerminalBusy) })
	if isTerminalBusy || !s.terminal(cmd.InOrStdin()) {
		return fmt.Errorf("cannot prompt for confirmation; pass --%s", flagYes)
	}

	return cli.Ask(cmd, "Approve on "+strings.Join(approving, ", ")+"?")
}

// approveShown approves the plan with the given hash, and describes the result.
func (s *syncOptions) approveShown(ctx context.Context, c *contexts.Cluster, name, hash string) (string, error) {
	// The question may have been open for long.
	before, err := c.API.Addon(ctx, name)
	if err != nil {
		return "", err
	}

	if before.Plan.Hash != hash || before.WaitingFor != waitingForApproval {
		return "", fmt.Errorf("not approved, because the add-on has changed since its plan was shown: %s", describePhase(before.Addon))
	}

	if s.yes && before.RequiresHash {
		return "", fmt.Errorf("%w %s", client.HashRequired(name, hash), contextFlag(c.Name))
	}

	approved, err := c.API.Sync(ctx, name, hash)
	if err != nil {
		return "", err
	}

	result := describeApproval(before, approved)

	if !s.waits() {
		warnIfFrozen(ctx, c.API, c.Warn)

		return result, nil
	}

	f := s.watcher(c.API, before, approved, c.Warn)
	if err := f.follow(ctx, s.timeout); err != nil {
		return "", fmt.Errorf("%s, but %w", result, err)
	}

	return result + "; " + oneLine(f.lastPrinted), nil
}
