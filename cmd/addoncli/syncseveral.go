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
		if a.WaitingFor != waitingForApproval {
			return client.Plan{}, nil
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

	if !s.wait {
		warnIfFrozen(ctx, c.API, c.Warn)

		return result, nil
	}

	f := syncWatcher{api: c.API, name: name, approved: approved, poll: s.poll, print: c.Warn, uid: before.UID, last: latestSync(before.History)}
	if err := f.follow(ctx, s.timeout); err != nil {
		return "", fmt.Errorf("%s, but %w", result, err)
	}

	return result + "; " + oneLine(f.lastPrinted), nil
}
