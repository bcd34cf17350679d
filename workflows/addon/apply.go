package addon

import (
	"cmp"
	"time"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
)

const (
	// maxReplans limits how many times one attempt plans again because objects changed after the preview.
	maxReplans = 3
	// An apply counts as blocked, as by a finalizer or a webhook that is down, once it has taken blockedAfter, and
	// blockedPerWrite for each object. That is five times the usual rate, and twice the default timeout of a webhook.
	blockedAfter    = 20 * time.Second
	blockedPerWrite = 100 * time.Millisecond
)

// apply writes the plan's objects and prunes, unless an earlier attempt has.
func (o *execution) apply(ctx workflow.Context) (wire.AddonApplied, error) {
	s := &o.state
	if s.Sync.Applied {
		// Objects that have drifted since then need a plan of their own.
		if o.Plan.Writes > 0 {
			o.reconcileAfterwards()
		}

		return wire.AddonApplied{Health: o.Plan.Health}, nil
	}

	if err := o.yieldBeforeWrites(ctx); err != nil {
		return wire.AddonApplied{}, err
	}

	part := wire.PartAll
	if len(o.hooks) > 0 {
		part = wire.PartRest
	}

	s.Sync.Writing = true

	applied, err := o.applyPart(ctx, part)
	if err != nil {
		return applied, err
	}

	o.withdrawOffer()

	s.Retired = applied.Retired
	sync := cloneSync(s.Sync)
	sync.Applied = true

	if _, post := splitHooks(o.hooks); len(post) == 0 {
		if !remediates(o.claimed, sync) {
			return applied, nil // the next status is the last one
		}

		setDeadline(sync, o.claimed, workflow.Now(ctx))
	}

	// New pods have not proved stable yet, so only a later check may release the dependents.
	applied.Health.Advisory = false

	// Record what runs now, whatever happens to the later steps.
	status, render := o.progress(sync, o.describeProgress(sync))
	status.Sets.Render = o.Plan.Render
	status.Sets.Inventory = cmp.Or(applied.Inventory, status.Sets.Inventory)
	status.Health = healthOf(applied.Health)

	return applied, o.publish(ctx, status, render)
}

func (o *execution) applyPart(ctx workflow.Context, part string) (wire.AddonApplied, error) {
	s := &o.state
	p := o.Plan
	in := wire.AddonApplyInput{Addon: o.addon, Plan: p.Plan, Part: part, Approved: s.Sync.Approver != (wire.Approver{}) || p.Rollback.Automatic}
	in.OverwritesDrift = s.Sync.Approver == (wire.Approver{})
	summary := asRollback(p, applySummaries[part])

	applied, err := execute[wire.AddonApplied](ctx, o, step{
		kind:    writing,
		summary: summary,
		start: func(ctx workflow.Context, resumed wire.StillWaiting) workflow.Future {
			return workflow.ExecuteActivity(withLongOptions(ctx, summary, applyWindow), wire.ActivityAddonApply, in, resumed)
		},
		blockedAt: workflow.Now(ctx).Add(blockedAfter + time.Duration(p.Writes)*blockedPerWrite),
	})

	// New CRDs, new warnings or a skipped object may change the next preview. One more is enough, because another
	// writer may keep reverting a CRD. The sweep finds any difference that remains.
	if (applied.Defined || applied.Replan) && !o.replanned {
		o.replanned = true
		o.reconcileAfterwards()
	}

	switch {
	case loop.FailureType(err) == wire.FailureLost:
		s.discardPlan()
	case err != nil:
	case applied.Moved != "":
		err = o.replan(ctx, joined(applied.Moved, applied.Failed))
	case applied.Failed != "":
		err = &stepError{message: applied.Failed, change: wire.AddonChange{Missing: applied.Missing}}
	}

	return applied, err
}

// replan handles objects that changed after the preview.
func (o *execution) replan(ctx workflow.Context, changes string) error {
	s := &o.state

	o.replans++
	if o.replans > maxReplans {
		return &stepError{message: changes}
	}

	s.Ended = o.entry(ctx, wire.OutcomeStopped, changes)
	s.discardPlan()

	return errOutdated
}

// discardPlan makes the next plan of the pinned render pass the gates again.
func (s *State) discardPlan() {
	s.Sync.PlanHash = ""
	s.Sync.Approver = wire.Approver{}
}
