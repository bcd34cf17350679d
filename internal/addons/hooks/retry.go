package hooks

import (
	"context"
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// takeOver protects a running Job, such as a database migration, and the hooks that it may be using, such as its
// ServiceAccount. It returns the earlier attempt whose object a retry must reuse, or else h.
func (r *Runner) takeOver(ctx context.Context, h Ran, timeout time.Duration, progress func(string)) (Ran, error) {
	earlier, live, err := r.lastAttempt(ctx, h)
	if err != nil || live != nil && !hasFailed(live) {
		return earlier, err
	}
	if h.GetName() == "" {
		return h, nil
	}
	live, err = r.live(ctx, h.Unstructured)
	if err != nil || live == nil || h.isCreatorOf(live) {
		return h, err
	}

	if Works(h.Hook) && r.wasRegular(h, live) && unfinished(live) {
		return h, r.awaitPredecessor(ctx, live, timeout, progress)
	}

	job, err := r.unfinishedJob(ctx, h.Hook, runOf(live))
	switch {
	case err != nil || job == nil:
		return h, err
	case h.isAttemptAt(live):
		h.Run = runOf(live)
		return h, nil
	}
	return h, r.awaitPredecessor(ctx, job, timeout, progress)
}

// lastAttempt returns the latest attempt at h, in the same sync, whose Job or Pod still exists, and that object.
// If there is none, it returns h and nil.
func (r *Runner) lastAttempt(ctx context.Context, h Ran) (Ran, *unstructured.Unstructured, error) {
	if _, attempt := splitRun(h.Run); attempt <= 0 || !Works(h.Hook) {
		return h, nil, nil
	}

	return r.latestAttempt(ctx, h)
}

// latestAttempt is lastAttempt, but also finds a first attempt.
func (r *Runner) latestAttempt(ctx context.Context, h Ran) (Ran, *unstructured.Unstructured, error) {
	step, _ := splitRun(h.Run)
	all, err := r.objectsOf(ctx, h.Hook)
	var live *unstructured.Unstructured
	latest := -1
	for i := range all {
		run := runOf(&all[i])
		if itsStep, itsAttempt := splitRun(run); itsStep == step && itsAttempt > latest {
			h.Run, live, latest = run, &all[i], itsAttempt
		}
	}
	return h, live, err
}

// unfinishedJob returns the unfinished Job or Pod of the sync and event that a run of h belongs to, or nil. A test
// has none, because it is not retried.
func (r *Runner) unfinishedJob(ctx context.Context, h manifest.Hook, run string) (*unstructured.Unstructured, error) {
	step, attempt := splitRun(run)
	for _, other := range append([]manifest.Hook{h}, r.Event...) {
		if attempt < 0 || !Works(other) {
			continue
		}
		// Do not match by name, which may have changed with the revision.
		all, err := r.listLike(ctx, other)
		if err != nil {
			return nil, err
		}
		for _, live := range all {
			if strings.HasPrefix(runOf(&live), path.Dir(step)+"/") && unfinished(&live) && !hasFailed(&live) {
				return &live, nil
			}
		}
	}
	return nil, nil
}

// awaitPredecessor lets the Job or Pod of an earlier sync use up its timeout. It does not wait for one whose pods
// cannot start, because the new sync may be the fix.
func (r *Runner) awaitPredecessor(ctx context.Context, job *unstructured.Unstructured, timeout time.Duration, progress func(string)) error {
	if all, err := r.pods(ctx, job); err == nil && !slices.ContainsFunc(all, isWorking) {
		return nil
	}
	err := r.wait(ctx, job, job.GetCreationTimestamp().Time, timeout, func(state string) { progress("waiting for the hook of an earlier sync; " + state) })
	if _, failed := errors.AsType[*FailedError](err); failed {
		return nil
	}
	return err
}

// isAttemptAt reports whether any attempt at h, in the same sync, created the object `live`.
func (h Ran) isAttemptAt(live *unstructured.Unstructured) bool {
	step, _ := splitRun(h.Run)
	itsStep, _ := splitRun(runOf(live))
	return itsStep == step
}

// runOf returns the ID of the run that created a hook's object, or "".
func runOf(live *unstructured.Unstructured) string {
	return live.GetAnnotations()[addons.AnnotationHookRun]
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
