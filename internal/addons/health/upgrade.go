package health

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
)

// Purpose narrows a check to what counts against an upgrade. With the zero value, everything counts.
type Purpose int

const (
	// Completion omits what an upgrade need not wait for: the verdict on a route, or an inferred one, unless the
	// object's spec has changed. Such a failure usually has an outside cause.
	Completion Purpose = iota + 1
	// Rollback omits what is no reason to roll an upgrade back: an inferred verdict, an old observedGeneration alone,
	// and the refusal of a route whose spec has not changed.
	Rollback
)

// inUpgrade returns as much of v, the verdict of the built-in rules, as counts for the purpose of the check.
func inUpgrade(opts Options, id manifest.ID, live *unstructured.Unstructured, v Verdict) Verdict {
	refused := isRoute(live) && v.Status == addons.HealthDegraded

	switch {
	case opts.Purpose == 0, live.GetDeletionTimestamp() != nil, opts.Changed[id] && (refused || opts.Purpose == Completion):
		return v
	case isRoute(live):
		return Verdict{Status: addons.HealthHealthy}
	case opts.Purpose == Rollback && isCustom(live): // without a generation, no condition is old either
		return stated(withGeneration(live, 0))
	case opts.Purpose == Rollback:
		return stated(asObserved(live))
	}

	return stated(live)
}

// evaluate runs the add-on's own check. An old observedGeneration hides no failure, and is no evidence for a rollback.
func evaluate(ctx context.Context, check *CustomCheck, live *unstructured.Unstructured, purpose Purpose) (v Verdict) {
	observed := asObserved(live)

	v.Status, v.Message = check.Evaluate(ctx, observed)
	if observed.GetGeneration() != live.GetGeneration() && v.Status != addons.HealthDegraded && purpose != Rollback {
		v.Status, v.Message = check.Evaluate(ctx, live)
	}

	return v
}

// asObserved returns live with the generation that its status describes.
func asObserved(live *unstructured.Unstructured) *unstructured.Unstructured {
	return withGeneration(live, int64(number(normalizeStatus(live), ".status.observedGeneration", int(live.GetGeneration()))))
}

func withGeneration(live *unstructured.Unstructured, generation int64) *unstructured.Unstructured {
	if generation != live.GetGeneration() {
		live = live.DeepCopy()
		live.SetGeneration(generation)
	}

	return live
}
