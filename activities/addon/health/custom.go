package health

import (
	"context"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/cli-utils/pkg/kstatus/status"

	"example.com/fairlead/activities/addon/manifest"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
)

// stateFields has the field in which a custom resource reports its state, and the word that means a failure. Warnings,
// such as HEALTH_WARN or a degraded volume, are normal while a node is drained.
var stateFields = map[string]struct{ path, failure string }{
	"CephCluster.ceph.rook.io":     {".status.ceph.health", "HEALTH_ERR"},
	"CephBlockPool.ceph.rook.io":   {".status.phase", "Failure"},
	"CephFilesystem.ceph.rook.io":  {".status.phase", "Failure"},
	"CephObjectStore.ceph.rook.io": {".status.phase", "Failure"},
	"Cluster.postgresql.cnpg.io":   {".status.phase", "unrecoverable"},
	"Volume.longhorn.io":           {".status.robustness", "faulted"},
}

type upgradeKey struct{}

// ForUpgrade returns a context in which Check omits the failures that are no reason to roll an upgrade back: that of a
// route whose spec is not among changed, and the states of storage and databases. These often have an outside cause,
// and the last healthy release may have had them too, because 0.7.0 did not check them.
func ForUpgrade(ctx context.Context, changed map[manifest.ID]bool) context.Context {
	return context.WithValue(ctx, upgradeKey{}, changed)
}

func isExcused(ctx context.Context, id manifest.ID, live *unstructured.Unstructured) bool {
	changed, forUpgrade := ctx.Value(upgradeKey{}).(map[manifest.ID]bool)
	_, hasState := stateFields[id.GroupKind.String()]
	_, routed := route(live)

	return forUpgrade && (hasState || routed && !changed[id])
}

// custom judges the custom resources that report a failure outside their Ready condition.
func custom(live *unstructured.Unstructured) (Verdict, bool) {
	rule, known := stateFields[live.GroupVersionKind().GroupKind().String()]
	if state := field(live, rule.path); known && strings.Contains(state, rule.failure) {
		return Verdict{addons.HealthDegraded, rule.path[1:] + " is " + state}, true
	}

	return route(live)
}

// route judges a route of the Gateway API by its parents' conditions. It returns false if no parent has reported.
func route(live *unstructured.Unstructured) (Verdict, bool) {
	parents, _, _ := unstructured.NestedSlice(live.Object, "status", "parents")
	if live.GroupVersionKind().Group != "gateway.networking.k8s.io" || len(parents) == 0 {
		return Verdict{}, false
	}

	v := Verdict{addons.HealthProgressing, "no parent has accepted the latest generation"}

	for _, entry := range parents {
		parent := normalizeStatus(&unstructured.Unstructured{Object: map[string]any{"status": entry}})

		for _, kind := range []string{"Accepted", "ResolvedRefs"} {
			switch c, _ := conditionOf(parent, kind); {
			case c.observed > 0 && c.observed < live.GetGeneration(): // a former parent's entry can remain
			case c.status == "False":
				return Verdict{addons.HealthDegraded, text.Joined("parent "+field(parent, ".status.parentRef.name"), c.describe())}, true
			case c.status == "True" && kind == "Accepted":
				v = Verdict{Status: addons.HealthHealthy}
			}
		}
	}

	return v, true
}

// isOpaque reports whether live is a custom resource whose status has nothing that shows it to be ready.
func isOpaque(live *unstructured.Unstructured) bool {
	if !isExtensionGroup(live.GroupVersionKind().Group) || status.GetLegacyConditionsFn(live) != nil {
		return false
	}

	_, ready := conditionOf(live, "Ready")
	_, available := conditionOf(live, "Available")
	_, routed := route(live)
	state := field(live, stateFields[live.GroupVersionKind().GroupKind().String()].path)

	return !ready && !available && !routed && state == ""
}
