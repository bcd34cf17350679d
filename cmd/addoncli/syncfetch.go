package addoncli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/internal/pkg/text"
)

// fetchAndSync is `addon sync` without --plan. before is the add-on as the command found it.
func (s *syncOptions) fetchAndSync(ctx context.Context, api *client.Client, cmd *cobra.Command, before client.AddonDetails) error {
	attended := !s.yes && s.attended(cmd)

	found, err := s.fetch(ctx, api, before.Name, attended || s.waits(), cmd.PrintErrln)
	if err != nil {
		return err
	}

	// Only a person who sees a plan may approve one that did not exist when the command began.
	if found.Plan != "" && (found.Plan == before.Plan.Hash || (attended && awaitsApproval(found.Addon))) {
		if found.Problem != "" {
			cmd.PrintErrln("warning: this plan may not match git: " + text.Printable(found.Problem))
		}

		return s.approve(ctx, api, cmd, found.Addon)
	}

	// As after an approval, only a wait outlasts a dependency.
	if found.Stopped || (found.Addon.WaitingFor == waitingForDependencies && !s.waits()) {
		return stoppedByFetch(cmd, found)
	}

	if _, err := fmt.Fprintln(cmd.OutOrStdout(), text.Printable(found.Message)); err != nil || !s.waits() {
		return err
	}

	return s.watcherOfBegun(api, found.Addon, cmd.PrintErrln).follow(ctx, s.timeout)
}

// fetch has the add-on read git. If patient is set, it also waits for the plan of a change that waits behind a sync.
func (s *syncOptions) fetch(ctx context.Context, api *client.Client, name string, patient bool, warn func(...any)) (client.Fetched, error) {
	found, err := api.Fetch(ctx, name)
	if err != nil || !patient || !waitsBehindSync(found.Addon) {
		return found, err
	}

	began := time.Now()

	if _, _, err := s.awaitNextPlan(ctx, api, found.Addon, s.timeout, warn); err != nil {
		return found, err
	}

	s.timeout -= time.Since(began).Truncate(time.Second)

	return api.Fetch(ctx, name)
}

// watcherOfBegun returns the watcher of the sync that needed no approval, if any, and of its release's health.
func (s *syncOptions) watcherOfBegun(api *client.Client, a client.AddonDetails, progress func(...any)) *syncWatcher {
	began := client.Approval{Generation: a.ObservedGeneration}
	if a.Sync != nil {
		began.Plan = a.Sync.PlanHash
	}

	return s.watcher(api, a, began, progress)
}

// stoppedByFetch returns the result of a fetch as an error. A command in it acts on the same cluster as cmd.
func stoppedByFetch(cmd *cobra.Command, found client.Fetched) error {
	if name := contexts.Named(cmd.Flags()); name != "" && found.Plan != "" && awaitsApproval(found.Addon) {
		found.Message += " " + contextFlag(name)
	}

	return errors.New(text.Printable(found.Message))
}
