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
// or an intervention cancels it, and drift is corrected meanwhile. The error is then errOutdated.
func untilEdited[Out, In any](ctx workflow.Context, r *run, summary, name string, in In) (Out, error) {
	r.setDetails(ctx, summary)

	options, cancel := workflow.WithCancel(withPreviewOptions(ctx, summary))
	defer cancel()

	activity := workflow.ExecuteActivity(options, name, in)
	selector := r.selector(ctx, activity)
	outdated := false

	for !activity.IsReady() && ctx.Err() == nil {
		switch {
		case len(r.drifted) > 0:
			outdated = true
			_ = r.heal(ctx) // the next reconcile publishes what this could not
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
	if outdated {
		err = errOutdated
	}

	return out, err
}
