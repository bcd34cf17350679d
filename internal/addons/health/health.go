// Package health assesses whether the applied objects of an add-on are ready.
//
// Start at health.go. A custom resource is read by the Addon's spec.healthChecks (customcheck*.go), or else by the
// conventions that operators share (inferred*.go).
package health

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/cli-utils/pkg/kstatus/status"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
)

// Verdict is the health of one object.
type Verdict struct {
	Status addons.HealthStatus
	// Message explains a Status other than Healthy.
	Message string
}

// Judge assesses the health of live from its status, as if live had just been changed.
func Judge(live *unstructured.Unstructured) Verdict {
	v, _ := infer(live, true)

	return v
}

// stated judges live by the fields whose meaning is specified. It uses the rules of kstatus, except where byKind and
// byConditions override them.
func stated(live *unstructured.Unstructured) Verdict {
	if live.GetDeletionTimestamp() != nil {
		return deleting(live)
	}
	live = normalizeStatus(live)
	if v, ok := unobserved(live); ok {
		return v
	}
	if v, ok := byKind(live); ok {
		return v
	}

	return byStatus(live)
}

// byStatus judges an object for which byKind has no verdict.
func byStatus(live *unstructured.Unstructured) Verdict {
	result, err := status.Compute(live)
	if err != nil {
		return Verdict{addons.HealthUnknown, "its status is not understood: " + err.Error()}
	}
	switch result.Status {
	case status.CurrentStatus:
		return byConditions(live)
	case status.FailedStatus:
		return Verdict{addons.HealthDegraded, resultMessage(result)}
	default:
		return Verdict{addons.HealthProgressing, text.Joined(describeCounts(live.GetKind(), resultMessage(result)), replicaFailure(live))}
	}
}

func deleting(live *unstructured.Unstructured) Verdict {
	message := "is being deleted"
	if on := live.GetFinalizers(); len(on) > 0 {
		message += ", held by the finalizers " + strings.Join(on, ", ")
	}
	return Verdict{addons.HealthProgressing, message}
}

// unobserved returns a verdict if the object's status describes an older generation.
func unobserved(live *unstructured.Unstructured) (Verdict, bool) {
	seen, ok, _ := unstructured.NestedInt64(live.Object, "status", "observedGeneration")
	if !ok || live.GetGeneration() == 0 || seen == live.GetGeneration() {
		return Verdict{}, false
	}
	return Verdict{addons.HealthProgressing, "its controller has not observed the latest generation"}, true
}

// byConditions judges an object that kstatus considers current, which means fully reconciled. If kstatus has
// built-in rules for the kind (GetLegacyConditionsFn), its result stands. For other kinds, kstatus ignores the
// Available condition and each condition's observedGeneration, so byConditions checks them.
func byConditions(live *unstructured.Unstructured) Verdict {
	if status.GetLegacyConditionsFn(live) != nil {
		return Verdict{Status: addons.HealthHealthy}
	}
	c, ok := conditionOf(live, "Ready") // by convention, the summary condition
	if !ok {
		c, ok = conditionOf(live, "Available")
	}
	switch {
	case ok && c.observed > 0 && c.observed < live.GetGeneration():
		return Verdict{addons.HealthProgressing, "its condition " + c.kind + " does not reflect the latest generation"}
	case ok && c.status != "True":
		return Verdict{addons.HealthProgressing, c.describe()}
	default:
		return Verdict{Status: addons.HealthHealthy}
	}
}
