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
	"example.com/fairlead/internal/pkg/text"
)

var errCannotPrompt = errors.New("cannot prompt for confirmation; pass --" + flagYes)

// runSeveral is `addon sync` for several clusters. It approves only the plans that wait for nothing but an approval,
// because an approval would also end a wait for a followed cluster.
func (s *syncOptions) runSeveral(cmd *cobra.Command, clusters []*contexts.Cluster, args []string) error {
	ctx := cmd.Context()

	clusters, plans, err := s.readPlans(ctx, clusters, args[0], func(c *contexts.Cluster, a client.AddonDetails) (client.Plan, error) {
		a, err := s.fetchInOne(ctx, c, a)

		// After a rollback, the plan would apply the change again that a person or a failure has undone there.
		if err != nil || !needsOnlyApproval(a.Addon) || a.Rollback != nil {
			return client.Plan{}, err
		}

		// No diff shows why a change asks, for example because it once failed in staging.
		if a.Question != "" {
			c.Warn(oneLine(a.Question))
		}

		return c.API.Plan(ctx, a.Name)
	})
	if err != nil {
		return err
	}

	if err := s.reviewSeveral(cmd, clusters, plans, s.yes); err != nil {
		return err
	}

	_, results := contexts.Each(ctx, clusters, func(c *contexts.Cluster) (string, error) {
		p := plans[slices.Index(clusters, c)]
		if p.Plan == nil {
			return "not approved: " + p.status(), nil
		}

		return s.syncInOne(ctx, c, args[0], p.Plan.Hash)
	})

	err = printResults(cmd, clusters, results)

	for i, p := range plans {
		if p.Plan == nil && p.Addon != nil {
			adviseLeftOut(clusters[i], *p.Addon)
		}
	}

	return err
}

// printResults prints each cluster's error, or else its result.
func printResults(cmd *cobra.Command, clusters []*contexts.Cluster, results []string) error {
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
	case err != nil:
		return before, err
	case s.yes && needsOnlyApproval(found.Addon.Addon) && found.Plan != before.Plan.Hash:
		return before, fmt.Errorf("%s %s", text.Printable(found.Message), contextFlag(c.Name))
	case found.Problem != "":
		c.Warn("warning: the add-on may not match git: " + text.Printable(found.Problem))
	}

	return found.Addon, nil
}

// reviewSeveral prints the plans and, unless unasked is set, obtains consent for them.
func (c commands) reviewSeveral(cmd *cobra.Command, clusters []*contexts.Cluster, plans []clusterPlan, unasked bool) error {
	err := c.printDistinct(cmd, plans)
	if err != nil || unasked || !slices.ContainsFunc(plans, func(p clusterPlan) bool { return p.Plan != nil }) {
		return err
	}

	return c.confirmSeveral(cmd, clusters, plans)
}

// confirmSeveral asks once. It first names the clusters that are left out, which may change the answer.
func (c commands) confirmSeveral(cmd *cobra.Command, clusters []*contexts.Cluster, plans []clusterPlan) error {
	var approving []string

	for _, p := range plans {
		if p.Plan == nil {
			cmd.PrintErrln(p.Cluster + " is left out: " + p.status())
		} else {
			approving = append(approving, p.Cluster)
		}
	}

	isTerminalBusy := slices.ContainsFunc(clusters, func(c *contexts.Cluster) bool { return errors.Is(c.Err, contexts.ErrTerminalBusy) })
	if isTerminalBusy || !c.terminal(cmd.InOrStdin()) {
		return errCannotPrompt
	}

	return cli.Ask(cmd, "Approve on "+strings.Join(approving, ", ")+"?")
}

// syncInOne approves the plan with the given hash in one of several clusters, and describes the result.
func (s *syncOptions) syncInOne(ctx context.Context, c *contexts.Cluster, name, hash string) (string, error) {
	result, f, err := s.approveShown(ctx, c, name, hash)
	if err != nil {
		return "", err
	}

	if !s.waits() {
		warnIfFrozen(ctx, c.API, c.Warn)

		return result, nil
	}

	if err := f.follow(ctx, s.timeout); err != nil {
		return "", fmt.Errorf("%s, but %w", result, err)
	}

	return result + "; " + oneLine(f.lastPrinted), nil
}

// approveShown approves the plan with the given hash. It returns a description of that, and the watcher of the sync.
func (s *syncOptions) approveShown(ctx context.Context, c *contexts.Cluster, name, hash string) (string, *syncWatcher, error) {
	// The question may have been open for long.
	before, err := c.API.Addon(ctx, name)
	if err != nil {
		return "", nil, err
	}

	if before.Plan.Hash != hash || !needsOnlyApproval(before.Addon) {
		return "", nil, fmt.Errorf("not approved, because add-on %s has changed since its plan was shown: %s", name, describePhase(before.Addon))
	}

	if s.yes && before.RequiresHash {
		return "", nil, hashRequired(c.Name, before)
	}

	approved, err := c.API.Sync(ctx, name, hash)
	if err != nil {
		return "", nil, err
	}

	return describeApproval(before, approved), s.watcher(c.API, before, approved, c.Warn), nil
}

// adviseLeftOut prints the command that approves a plan which was left out, if any does. The command has no hash,
// because that plan was not shown.
func adviseLeftOut(c *contexts.Cluster, a client.AddonDetails) {
	command := "fairlead " + contextFlag(c.Name) + " addon sync " + a.Name

	switch {
	case !awaitsApproval(a):
	case a.Rollback != nil:
		c.Warn("it is rolled back; to end the rollback: " + command)
	case a.Rejected != "":
		c.Warn("the plan includes a rejected change; fix that in git, or apply it anyway: " + command)
	case a.AskedIn != "":
		c.Warn("approve the change in " + text.Printable(a.AskedIn) + " first; to skip its soak there: " + command)
	default:
		c.Warn("to apply it without waiting for a followed cluster: " + command)
	}
}

// needsOnlyApproval reports whether the pending plan waits for an approval that skips no soak.
func needsOnlyApproval(a client.Addon) bool {
	return a.WaitingFor == waitingForApproval || asksFirst(a)
}

// asksFirst reports whether the add-on's hold asks for an approval, and that of no followed cluster does.
func asksFirst(a client.Addon) bool { return a.Question != "" && a.AskedIn == "" }
