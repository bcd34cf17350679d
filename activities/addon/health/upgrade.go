package health

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/activities/addon/manifest"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/healthcheck"
)

type upgradeKey struct{}

// upgrade narrows a check to what counts against an upgrade.
type upgrade struct {
	// changed has the objects whose spec the upgrade changed.
	changed map[manifest.ID]bool
	// needsEvidence is true if the result decides on a rollback.
	needsEvidence bool
}

// ForUpgrade returns a context in which Check omits what is no reason to roll an upgrade back: an inferred verdict, an
// old observedGeneration alone, and the refusal of a route whose spec is not among changed.
func ForUpgrade(ctx context.Context, changed map[manifest.ID]bool) context.Context {
	return context.WithValue(ctx, upgradeKey{}, upgrade{changed: changed, needsEvidence: true})
}

// ForCompletion returns a context in which Check omits what an upgrade need not wait for: the verdict on a route, or an
// inferred one, unless the object's spec is among changed. Such a failure usually has an outside cause.
func ForCompletion(ctx context.Context, changed map[manifest.ID]bool) context.Context {
	return context.WithValue(ctx, upgradeKey{}, upgrade{changed: changed})
}

// inUpgrade returns as much of v, the verdict of the built-in rules, as counts against the upgrade in ctx, if there is one.
func inUpgrade(ctx context.Context, id manifest.ID, live *unstructured.Unstructured, v Verdict) Verdict {
	u, ok := ctx.Value(upgradeKey{}).(upgrade)
	refused := isRoute(live) && v.Status == addons.HealthDegraded

	switch {
	case !ok, live.GetDeletionTimestamp() != nil, u.changed[id] && (refused || !u.needsEvidence):
		return v
	case isRoute(live):
		return Verdict{Status: addons.HealthHealthy}
	case u.needsEvidence && isCustom(live): // without a generation, no condition is old either
		return stated(withGeneration(live, 0))
	case u.needsEvidence:
		return stated(asObserved(live))
	}

	return stated(live)
}

// evaluate runs the add-on's own check. An old observedGeneration hides no failure, and is no evidence for a rollback.
func evaluate(ctx context.Context, check *healthcheck.Check, live *unstructured.Unstructured) (v Verdict) {
	observed := asObserved(live)

	v.Status, v.Message = check.Evaluate(ctx, observed)
	if observed.GetGeneration() != live.GetGeneration() && v.Status != addons.HealthDegraded && !needsEvidence(ctx) {
		v.Status, v.Message = check.Evaluate(ctx, live)
	}

	return v
}

// needsEvidence reports whether the check in ctx decides on a rollback.
func needsEvidence(ctx context.Context) bool {
	u, _ := ctx.Value(upgradeKey{}).(upgrade)

	return u.needsEvidence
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
