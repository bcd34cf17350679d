package addon

import (
	"fmt"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// previewSource plans what the Addon asks for: its source, or a rollback.
func (r *run) previewSource(ctx workflow.Context) (*wire.AddonPreview, error) {
	summary := "render and compare with the cluster"
	if revision := r.state.rollbackTarget(r.claimed); revision > 0 {
		summary = fmt.Sprintf("plan the rollback to revision %d", revision)
	}

	// A writer that keeps editing objects would discard every plan. So after one such loss, drift waits for the next decision.
	r.defersHeals = r.planDiscarded
	r.planDiscarded = false

	p, err := r.preview(ctx, summary, false)
	if err != nil {
		return nil, err
	}

	if p.Rollback.Revision == 0 { // a rollback does not read the source
		r.state.Known = change{Spec: r.claimed.Spec}
	}

	if f := r.state.Failure; f != nil {
		f.Change = nil
	}

	return p, nil
}

// previewPinned plans the stored render of the unfinished sync, or else the applied one.
func (r *run) previewPinned(ctx workflow.Context) (*wire.AddonPreview, error) {
	return r.preview(ctx, "compare the stored render with the cluster", true)
}

func (r *run) preview(ctx workflow.Context, summary string, pinned bool) (*wire.AddonPreview, error) {
	in := wire.AddonPreviewInput{Addon: r.addon, Generation: r.claimed.Generation, Pinned: pinned}
	if r.claimed.Stored.Sequence == r.state.Stored.Sequence { // nothing was published since the claim
		in.ResourceVersion = r.claimed.ResourceVersion
	}

	p, err := untilEdited[wire.AddonPreview](ctx, r, summary, wire.ActivityAddonPreview, in)
	if err != nil {
		return nil, err
	}

	r.state.Retired = p.Retired || r.claimed.Retired

	return r.state.withApprovedPlan(p), nil
}

// untilEdited runs an activity that writes none of the add-on's objects, and can hang on an unreachable source. An edit
// or an intervention cancels it, and the error is then errOutdated. So it is if drift is corrected meanwhile.
func untilEdited[Out, In any](ctx workflow.Context, r *run, summary, name string, in In) (Out, error) {
	r.setDetails(ctx, summary)

	options, cancel := workflow.WithCancel(withPreviewOptions(ctx, summary))
	defer cancel()

	activity := workflow.ExecuteActivity(options, name, in)
	selector := r.selector(ctx, activity)
	sequence := r.state.Stored.Sequence
	outdated := false

	for !activity.IsReady() && ctx.Err() == nil {
		switch {
		case len(r.drifted) > 0 && !r.defersHeals:
			err := r.heal(ctx) // the next reconcile publishes what this could not
			outdated = outdated || err != nil
		case r.dirty:
			if latest := r.peek(ctx); latest.Generation != r.claimed.Generation || intervention(r.claimed, latest) != "" {
				outdated = true

				cancel()
			}
		default:
			selector.Select(ctx)
		}
	}

	out, err := resultOf[Out](ctx, activity)

	// The result may describe the objects as they were before a heal. A failure does not, and must reach the status.
	if err == nil && r.state.Stored.Sequence != sequence {
		r.planDiscarded = true
		outdated = true
	}

	if outdated {
		err = errOutdated
	}

	return out, err
}
