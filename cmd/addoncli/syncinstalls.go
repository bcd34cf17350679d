package addoncli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/contexts"
)

// lastCheckTimeout is the time for reading an add-on after another has used up --timeout. It may have succeeded meanwhile.
const lastCheckTimeout = time.Second

// installRound sorts the add-ons that were not installed when `sync --installs` began.
type installRound struct {
	// asking wait for this command, begun have needed no approval, and left wait for something else.
	asking, begun []client.AddonDetails
	left          []client.Addon
}

// approveInstalls is `addon sync --installs`. If it waits, each round may give the next one's add-ons their dependencies.
// An add-on that fails does not stop the others.
func (s *syncOptions) approveInstalls(ctx context.Context, api *client.Client, cmd *cobra.Command) error {
	left, err := api.Addons(ctx)
	if err != nil {
		return err
	}

	left = slices.DeleteFunc(left, func(a client.Addon) bool { return a.Running != "" || a.Deleting })

	var failures error

	for isFirst := true; isFirst || s.waits(); isFirst = false {
		round, err := s.readInstalls(ctx, api, left, cmd.PrintErrln)
		if err == nil {
			err = s.reviewInstalls(ctx, api, cmd, round.asking)
		}

		if err != nil {
			return errors.Join(failures, err)
		}

		if isFirst && len(round.asking) == 0 {
			cmd.PrintErrln("no first install asks for approval")
		}

		left = round.left

		if len(round.asking)+len(round.begun) == 0 {
			break
		}

		failures = errors.Join(failures, s.install(ctx, api, cmd, round))
	}

	for _, a := range left {
		cmd.PrintErrln(a.Name + " is left out: " + oneLine(describePhase(a)))
	}

	warnIfFrozen(ctx, api, cmd.PrintErrln)

	return failures
}

// readInstalls reads the add-ons again, and sorts them.
func (s *syncOptions) readInstalls(ctx context.Context, api *client.Client, all []client.Addon, warn func(...any)) (round installRound, err error) {
	for _, was := range all {
		// Its status may not show yet that a dependency has become ready.
		if was.WaitingFor == waitingForDependencies {
			if _, err := api.RefreshAddon(ctx, was.Name); err != nil {
				return round, err
			}
		}

		switch a, err := s.awaitReconciled(ctx, api, was.Name, warn); {
		case err != nil:
			return round, err
		case a.Phase == phaseSyncing, a.Phase == phaseSynced:
			round.begun = append(round.begun, a)
		case asksFirst(a.Addon) && offersPlan(a) && len(a.Releases) == 0:
			round.asking = append(round.asking, a)
		default:
			round.left = append(round.left, a.Addon)
		}
	}

	return round, nil
}

// reviewInstalls lists the add-ons, and obtains consent for their plans.
func (s *syncOptions) reviewInstalls(ctx context.Context, api *client.Client, cmd *cobra.Command, asking []client.AddonDetails) error {
	if len(asking) == 0 {
		return nil
	}

	t := cli.NewTable(cmd.OutOrStdout(), "ADD-ON", "PLAN", "MESSAGE")
	for _, a := range asking {
		t.Row(a.Name, summarizePlan(a.Plan), oneLine(a.Question))
	}

	if err := t.Flush(); err != nil || s.yes {
		return err
	}

	// A summary is not enough to consent to a plan that could lose data.
	for _, a := range asking {
		if !a.RequiresHash {
			continue
		}

		if err := s.showPlan(ctx, api, cmd, a.Addon); err != nil {
			return err
		}
	}

	if !s.terminal(cmd.InOrStdin()) {
		return errCannotPrompt
	}

	return cli.Continue(cmd)
}

// install approves the plans of a round. It waits only after the last approval, because an add-on may need another to
// become healthy without naming it in dependsOn. The wait counts towards the timeout.
func (s *syncOptions) install(ctx context.Context, api *client.Client, cmd *cobra.Command, round installRound) (failures error) {
	var watchers []*syncWatcher

	progressOf := func(name string) func(...any) {
		return func(words ...any) { cmd.PrintErr(name, ": ", fmt.Sprintln(words...)) }
	}

	for _, a := range round.asking {
		here := &contexts.Cluster{Name: contexts.Named(cmd.Flags()), API: api, Warn: progressOf(a.Name)}

		result, f, err := s.approveShown(ctx, here, a.Name, a.Plan.Hash)
		if err == nil {
			watchers = append(watchers, f)
			_, err = fmt.Fprintln(cmd.OutOrStdout(), result)
		}

		failures = errors.Join(failures, err)
	}

	if !s.waits() {
		return failures
	}

	for _, a := range round.begun {
		watchers = append(watchers, s.watcherOfBegun(api, a, progressOf(a.Name)))
	}

	for _, f := range watchers {
		began := time.Now()
		failures = errors.Join(failures, f.follow(ctx, max(s.timeout, lastCheckTimeout)))
		s.timeout -= time.Since(began).Truncate(time.Second)
	}

	return failures
}
