package v1alpha1_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestUpgradedCompletesTheStatusesOfEarlierReleases(t *testing.T) {
	// stored has only fields of that release's CRD. added has the fields that the upgrade sets or replaces.
	for name, test := range map[string]struct{ stored, added string }{
		"0.1.0, a plan beside the applied release": {
			stored: `
phase: OutOfSync
revision: web-2.0.0
adopted: true
appliedHash: h1
lastSynced: 2026-01-01T10:00:00Z
health: {status: Healthy}
plan: {hash: p2, update: 1}
sets: {render: r1, plan: s2}
history: [{revision: web-1.0.0, outcome: Succeeded, at: 2026-01-01T10:00:00Z}]`,
			added: `
summary: {waitingFor: Approval}
releases: [{number: 1, revision: web-1.0.0, outcome: Succeeded, at: 2026-01-01T10:00:00Z, hash: h1, render: r1, healthy: true}]`,
		},
		"0.3.0, a dependency": {stored: `phase: Pending`, added: `summary: {waitingFor: Dependencies}`},
		"0.5.0, degraded": {
			stored: `
phase: Synced
health: {status: Degraded}
conditions: [{type: Ready, status: "False", reason: Degraded, observedGeneration: 2, lastTransitionTime: 2026-01-01T10:00:00Z}]`,
			added: `
conditions:
- {type: Ready, status: "False", reason: Degraded, observedGeneration: 2, lastTransitionTime: 2026-01-01T10:00:00Z}
- {type: Unhealthy, status: "True", reason: Degraded, observedGeneration: 2, lastTransitionTime: 2026-01-01T10:00:00Z}`,
		},
		"0.9.0, a canceled sync": {
			stored: `{phase: Error, nextTry: 2026-01-01T10:01:00Z, history: [{outcome: Stopped, at: 2026-01-01T10:00:00Z}]}`,
			added:  `interrupted: true`,
		},
		"0.9.0, a failure after a canceled sync": {
			stored: `{phase: Error, nextTry: 2026-01-01T10:03:00Z, history: [{outcome: Stopped, at: 2026-01-01T10:00:00Z}]}`,
			added:  `interrupted: false`,
		},
		"0.10.0, a commit only in the history": {
			stored: `
phase: Synced
releases: [{number: 1, revision: web-1.0.0, outcome: Succeeded, at: 2026-01-01T10:00:00Z}]
history: [{revision: web-1.0.0, commit: a, outcome: Succeeded, at: 2026-01-01T10:00:00Z}]`,
			added: `releases: [{number: 1, revision: web-1.0.0, commit: a, outcome: Succeeded, at: 2026-01-01T10:00:00Z}]`,
		},
		"0.11.0, a return with the commit that it left": {
			stored: `releases: [{number: 1, revision: a, commit: a}, {number: 2, revision: b, commit: b}, {number: 3, revision: a, commit: b}]`,
			added:  `releases: [{number: 1, revision: a, commit: a}, {number: 2, revision: b, commit: b}, {number: 3, revision: a, commit: ""}]`,
		},
		"0.12.0, which recorded everything": {stored: `
phase: Pending
summary: {waitingFor: Retry}
nextTry: 2026-01-01T10:01:00Z
interrupted: false
health: {status: Degraded}
history: [{outcome: Stopped, at: 2026-01-01T10:00:00Z}]
releases: [{number: 1, revision: a, commit: a}]
conditions:
- {type: Ready, status: "False", lastTransitionTime: 2026-01-01T09:00:00Z}
- {type: Unhealthy, status: "True", lastTransitionTime: 2026-01-01T10:00:00Z}`},
	} {
		t.Run(name, func(t *testing.T) {
			stored := decodeStatus(t, test.stored)
			got := stored.Upgraded()

			if diff := cmp.Diff(decodeStatus(t, test.stored, test.added), got); diff != "" {
				t.Errorf("upgraded status (-want +got):\n%s", diff)
			}

			if diff := cmp.Diff(decodeStatus(t, test.stored), stored); diff != "" {
				t.Errorf("the upgrade modified the stored status (-before +after):\n%s", diff)
			}

			if diff := cmp.Diff(got, got.Upgraded()); diff != "" {
				t.Errorf("a second upgrade changed the status (-first +second):\n%s", diff)
			}
		})
	}
}

// decodeStatus decodes each document over the previous ones.
func decodeStatus(t *testing.T, documents ...string) *addons.AddonStatus {
	t.Helper()

	var s addons.AddonStatus

	for _, document := range documents {
		if err := yaml.UnmarshalStrict([]byte(document), &s); err != nil {
			t.Fatal(err)
		}
	}

	return &s
}
