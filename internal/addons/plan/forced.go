package plan

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/manifest"
)

// isForced reports whether item replaces a finished Job whose manifest has changed and asks for that. Replacing a Job
// runs it again, so a difference that comes from a webhook or from drift does not count, and neither does a rollback.
func (s *session) isForced(item Item, t *target) bool {
	replaces := item.Action == Replace && item.Blocked == "" && !item.Adopts
	if !replaces || !manifest.IsForcedJob(t.Object) || !isFinished(t.live) {
		return false
	}

	// A recheck has no applied render, so it relies on the plan.
	if t.reviewed != nil {
		return t.reviewed.Forced
	}

	differs := func(written map[string]any) bool { return written != nil && !sameValue(written, t.Object.Object) }

	return !s.Rollback && !s.Applied && slices.ContainsFunc(s.writtenManifests(t), differs)
}

// isFinished reports whether a Job is Complete or Failed. One that needs no completions runs no pod, so it counts even
// before the Job controller has marked it.
func isFinished(job *unstructured.Unstructured) bool {
	if completions, set, _ := unstructured.NestedInt64(job.Object, "spec", "completions"); set && completions == 0 {
		return true
	}

	conditions, _, _ := unstructured.NestedSlice(job.Object, "status", "conditions")

	return slices.ContainsFunc(conditions, func(entry any) bool {
		c, _ := entry.(map[string]any)

		return c["status"] == "True" && (c["type"] == "Complete" || c["type"] == "Failed")
	})
}
