package api_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestSummarySeparatesRunningFromPending(t *testing.T) {
	const (
		planned   = "revision: v2, plan: {hash: p}, "
		first     = "{revision: v1, outcome: Succeeded, render: r1}"
		installed = planned + "adopted: true, sets: {render: r1}, releases: [" + first + "], "
		failed    = planned + "adopted: true, phase: Error, releases: [" + first + ", {revision: v2, outcome: Failed, render: r2}], "
		at        = `"2026-01-01T00:00:00Z"`
	)
	until := &metav1.Time{Time: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	for name, c := range map[string]struct {
		status string
		want   addons.Summary
	}{
		"new":               {"", addons.Summary{}},
		"synced":            {"phase: Synced, revision: v1, plan: {}", addons.Summary{Running: "v1"}},
		"first install":     {planned + "phase: Syncing, sets: {render: r2}, sync: {}", addons.Summary{Pending: "v2"}},
		"unapproved":        {installed + "phase: OutOfSync", addons.Summary{Running: "v1", Pending: "v2", WaitingFor: "Approval"}},
		"dependency":        {installed + "phase: Pending", addons.Summary{Running: "v1", Pending: "v2", WaitingFor: "Dependencies"}},
		"recorded reason":   {installed + "phase: Pending, summary: {waitingFor: Other}", addons.Summary{Running: "v1", Pending: "v2", WaitingFor: "Other"}},
		"nothing to resume": {"phase: Suspended, summary: {waitingFor: Resume}", addons.Summary{}},
		"suspended":         {installed + "phase: Suspended", addons.Summary{Running: "v1", Pending: "v2", WaitingFor: "Resume"}},
		"held":              {installed + "phase: OutOfSync, hold: {reason: Window, until: " + at + "}", addons.Summary{Running: "v1", Pending: "v2", WaitingFor: "Window", Until: until}},
		"pre hook failed":   {failed + "sets: {render: r1}, sync: {}, nextTry: " + at, addons.Summary{Running: "v1", Pending: "v2", WaitingFor: "Retry", Until: until}},
		"post hook failed":  {failed + "sets: {render: r2}, sync: {applied: true}", addons.Summary{Running: "v2"}},
		"new values after a failed post hook": {
			planned + "adopted: true, phase: OutOfSync, sets: {render: r2}, sync: {applied: true}, summary: {waitingFor: Approval}",
			addons.Summary{Running: "v2", WaitingFor: "Approval"},
		},
		"verifying": {
			planned + "adopted: true, phase: Syncing, sets: {render: r2}, releases: [" + first + "], sync: {applied: true, healthyBy: " + at + "}",
			addons.Summary{Running: "v2", WaitingFor: "Health", Until: until},
		},
		"without releases": {
			planned + "adopted: true, phase: OutOfSync, sets: {render: r1}, history: [{revision: v1, outcome: Succeeded}]",
			addons.Summary{Running: "v1", Pending: "v2", WaitingFor: "Approval"},
		},
	} {
		var s addons.AddonStatus
		if err := yaml.UnmarshalStrict([]byte("{"+c.status+"}"), &s); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(c.want, s.Summarize()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
