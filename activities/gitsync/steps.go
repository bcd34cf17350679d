package gitsync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"example.com/fairlead/temporal/heartbeat"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

const (
	// planValidFor is how long Apply may reuse the changes that Fetch planned, instead of fetching again.
	planValidFor = 5 * time.Second
	cachedPlans  = 8
	// maxNames limits each list of Addon names in a report, which is stored in the workflow history.
	maxNames = 100
)

type cachedPlan struct {
	plan *plan
	at   time.Time
}

// Fetch reads the tip of the branch and returns the Addon changes that the tip requires. If there are none, Apply
// need not run, so Fetch writes the GitSync's status itself. A git failure is reported in the status, and also
// fails the activity.
func (a *Activities) Fetch(ctx context.Context, ref wire.GitSyncRef) (wire.GitSyncReport, error) {
	defer heartbeat.Start(ctx, heartbeatEvery)()
	g, err := a.get(ctx, ref)
	if g == nil {
		return wire.GitSyncReport{Gone: err == nil}, err
	}
	p := a.confineAndPlan(ctx, g)
	if !p.hasWork() {
		return a.finish(ctx, p)
	}
	a.plans.Add(ref, cachedPlan{p, time.Now()})
	r := wire.GitSyncReport{Commit: p.tip.Commit, Pending: true}
	p.describe(&r, func(string) bool { return true })
	return r, nil
}

// Apply makes the changes and writes the status. It reuses the cached plan from Fetch if the plan is for the given
// commit, is at most planValidFor old, and the GitSync has not changed since. Otherwise it plans again from the
// tip, which may be a newer commit.
//
// If a change fails, so does the activity, with a message that also names the changes that succeeded. An
// invalid definition is only reported in the status.
func (a *Activities) Apply(ctx context.Context, ref wire.GitSyncRef, commit string) (wire.GitSyncReport, error) {
	defer heartbeat.Start(ctx, heartbeatEvery)()
	g, err := a.get(ctx, ref)
	if g == nil {
		return wire.GitSyncReport{Gone: err == nil}, err
	}
	cached, _ := a.plans.Get(ref)
	a.plans.Remove(ref)
	f, ok := cached.(cachedPlan)
	if !ok || f.plan.tip.Commit != commit || f.plan.sync.ResourceVersion != g.ResourceVersion || time.Since(f.at) > planValidFor {
		f.plan = a.confineAndPlan(ctx, g)
	}
	a.apply(ctx, f.plan)
	return a.finish(ctx, f.plan)
}

// finish writes the outcome of the plan to the GitSync's status, and returns the activity's report and error.
func (a *Activities) finish(ctx context.Context, p *plan) (wire.GitSyncReport, error) {
	status, ready := p.status(time.Now()), p.ready()
	r := wire.GitSyncReport{Commit: status.Commit, Reason: ready.Reason, Message: ready.Message, PollAfter: p.pollAfter()}
	done := union(union(p.applied, p.removed), p.reverted)
	p.describe(&r, func(name string) bool {
		_, found := slices.BinarySearch(done, name)
		return found
	})
	if p.tip != nil && len(done) > 0 {
		a.recordChanges(p, r)
	}
	if err := a.publish(ctx, p.sync, status); err != nil {
		return r, err
	}
	if p.err == nil {
		return r, nil
	}
	message := ready.Reason + ": " + ready.Message
	if len(done) > 0 {
		message = fmt.Sprintf("%s: done: %s; failed: %s", ready.Reason, r.Changes(), ready.Message)
	}
	return r, &outcome.Failing{Since: status.Conditions[0].LastTransitionTime.Time, Err: errors.New(message)}
}

// describe lists in r the planned changes to the Addons for which include returns true.
func (p *plan) describe(r *wire.GitSyncReport, include func(name string) bool) {
	add := func(list *wire.Names, name string) {
		if !include(name) {
			return
		}
		if list.Count++; list.Count <= maxNames {
			list.Names = append(list.Names, name)
		}
	}
	for _, w := range p.writes {
		if w.current == nil {
			add(&r.Create, w.name)
		} else {
			add(&r.Update, w.name)
		}
	}
	for _, removal := range p.removals {
		if removal.uninstalls() {
			add(&r.Uninstall, removal.addon.Name)
		} else {
			add(&r.Release, removal.addon.Name)
		}
	}
	for _, addon := range p.reverts {
		add(&r.StopUninstall, addon.Name)
	}
}
