package hooks

import (
	"context"
	"strconv"
	"strings"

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
