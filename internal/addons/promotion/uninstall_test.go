package promotion

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestASuccessorThatNeedsAPersonStallsTheUninstall(t *testing.T) {
	for phase, want := range map[addons.Phase]addons.HoldCause{
		addons.PhaseSyncing: "", addons.PhaseOutOfSync: addons.HoldStalled, addons.PhaseError: addons.HoldStalled,
	} {
		j := Judge{Report: Report{Addons: []Addon{{Name: "new", Phase: phase}}}}
		if v := j.decideUninstall("old", []string{"new"}); v.Waits == "" || v.Cause != want {
			t.Errorf("%s: verdict = %+v, want a wait with the cause %q", phase, v, want)
		}
	}
}

func TestAnUninstallWaitsForTheSoakOfItsSuccessor(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		successor ran
		held      bool
		cause     addons.HoldCause
	}{
		"soaked":                {successor: running("shop-1.0.0", 60)},
		"soaking":               {successor: running("shop-1.0.0", 59), held: true},
		"paused after its soak": {successor: running("shop-1.0.0", 90).with(paused), held: true},
		"recovered":             {successor: running("shop-1.0.0", 60).with(failedAtFirst), held: true, cause: addons.HoldStalled},
	} {
		j := Judge{Report: on(c.successor), Soak: time.Hour}
		if v := j.decideSuccessor("shop"); (v.Waits != "") != c.held || v.Cause != c.cause {
			t.Errorf("%s: verdict = %+v, want held = %t with the cause %q", name, v, c.held, c.cause)
		}
	}
}

func TestTheHoldOfAnUninstallNamesAnOutage(t *testing.T) {
	t.Parallel()

	const (
		soaking = "it is soaking in staging until 2026-01-05T12:50:00Z"
		note    = "; the worker of staging has been down since 2026-01-05T12:00:00Z, which extends the wait"
	)

	down := []Outage{{From: noon}}
	finished := func(minutes int) addons.UninstallRecord {
		return addons.UninstallRecord{Addon: "old", FinishedAt: &metav1.Time{Time: minutesAgo(minutes)}}
	}

	for name, c := range map[string]struct {
		record  addons.UninstallRecord
		outages []Outage
		want    Verdict
	}{
		"soaking":              {finished(10), nil, Verdict{Waits: soaking, Until: noon.Add(50 * time.Minute)}},
		"soaking in an outage": {finished(10), down, Verdict{Waits: soaking + note}},
		"running in an outage": {addons.UninstallRecord{Addon: "old"}, down, Verdict{Waits: "staging has not uninstalled old yet" + note}},
		"soaked before it":     {finished(60), down, Verdict{}},
	} {
		j := judgeOf(Report{Time: noon, Outages: c.outages, GitSyncs: []GitSync{{Uninstalled: []addons.UninstallRecord{c.record}}}})

		got, err := j.Uninstall(t.Context(), Change{Addon: "old"}, nil)
		if diff := cmp.Diff(c.want, got); err != nil || diff != "" {
			t.Errorf("%s: error = %v, verdict (-want +got):\n%s", name, err, diff)
		}
	}
}

func TestAHeldUninstallExplainsOnlyItsOwnEffects(t *testing.T) {
	g := &addons.GitSync{}
	g.Spec.Follow = []addons.FollowedCluster{{Name: "staging"}}
	g.Status.HeldUninstalls = []addons.HeldUninstall{{Addon: "old", With: []string{"new"}}}

	for _, tt := range []struct {
		name  string
		phase addons.Phase
		want  bool
	}{
		{"old", addons.PhaseError, true},
		{"old", addons.PhaseSynced, false},
		{"new", addons.PhaseBlocked, true},
		{"new", addons.PhaseError, false},
		{"other", addons.PhaseBlocked, false},
	} {
		a := &addons.Addon{Status: addons.AddonStatus{Phase: tt.phase}}
		a.Name = tt.name

		if got := AwaitsUninstall(a, g); got != tt.want {
			t.Errorf("%s, %s: AwaitsUninstall = %t, want %t", tt.name, tt.phase, got, tt.want)
		}
	}
}
