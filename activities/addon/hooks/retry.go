package hooks

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// lastAttempt returns the latest attempt at h, in the same sync, whose Job or Pod still exists, and that object.
// If there is none, it returns h and nil.
func (r *Runner) lastAttempt(ctx context.Context, h Ran) (Ran, *unstructured.Unstructured, error) {
	step, attempt := splitRun(h.Run)
	if attempt <= 0 || !Works(h.Hook) {
		return h, nil, nil
	}
	all, err := r.objectsOf(ctx, h.Hook)
	var live *unstructured.Unstructured
	latest := -1
	for i := range all {
		run := all[i].GetAnnotations()[addons.AnnotationHookRun]
		if itsStep, itsAttempt := splitRun(run); itsStep == step && itsAttempt > latest {
			h.Run, live, latest = run, &all[i], itsAttempt
		}
	}
	return h, live, err
}

// awaitPredecessor lets the Job of an earlier sync use up its timeout before h replaces it. It does not wait for a
// Job whose pods cannot start, because the new sync may be the fix.
func (r *Runner) awaitPredecessor(ctx context.Context, h Ran, timeout time.Duration, progress func(string)) error {
	if !isJob(h.Unstructured) || h.GetName() == "" {
		return nil
	}
	live, err := r.live(ctx, h.Unstructured)
	if err != nil || live == nil || h.isCreatorOf(live) || live.GetLabels()[addons.LabelAddon] != r.Addon {
		return err
	}
	if active, _, _ := unstructured.NestedInt64(live.Object, "status", "active"); active == 0 || r.stuck(ctx, live) != "" {
		return nil
	}
	err = r.wait(ctx, live, live.GetCreationTimestamp().Time, timeout, func(state string) { progress("waiting for the Job of an earlier sync; " + state) })
	if _, failed := errors.AsType[*FailedError](err); failed {
		return nil
	}
	return err
}

// splitRun splits a run ID before its attempt, which is -1 if the ID has none.
func splitRun(run string) (step string, attempt int) {
	parts := strings.Split(run, "/")
	attempt, err := strconv.Atoi(parts[len(parts)-1])
	if err != nil || len(parts) != 4 {
		return run, -1
	}
	return strings.Join(parts[:3], "/"), attempt
}

// hasFailed reports whether a Job or Pod has failed, or is being deleted before it has finished.
func hasFailed(live *unstructured.Unstructured) bool {
	_, _, err := completion(live)
	return err != nil
}
