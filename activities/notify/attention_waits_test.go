package notify_test

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/status/attention"
)

func TestTheRootOfAChainOfWaitsIsListed(t *testing.T) {
	waiting := func(name string, minutes time.Duration, dependencies ...string) *addons.Addon {
		a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: addons.AddonStatus{Phase: addons.PhasePending, Conditions: notReady("Pending", "", minutes)}}
		for _, d := range dependencies {
			a.Spec.DependsOn = append(a.Spec.DependsOn, addons.Dependency{Name: d})
		}

		return a
	}

	root := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: "db"}, Status: addons.AddonStatus{
		Phase: addons.PhaseSynced, Adopted: true, Health: &addons.Health{Status: addons.HealthProgressing, Message: "no pod"}, Conditions: notReady("Progressing", "", 5),
	}}

	wantLines(t, list(t, root, waiting("api", 5, "db"), waiting("shop", 5, "api", "db"), waiting("new", 0, "db"), waiting("typo", 3, "bd")),
		"Warning dependents-waiting Addon db for 5m0s: 2 add-ons wait behind db (api, shop); it is Progressing: no pod",
		"Warning dependents-waiting Addon typo for 3m0s: 1 add-on waits behind bd (typo); it does not exist, or is unreadable",
	)
}

func TestAMissingPrerequisiteNotifiesOnlyIfItLasts(t *testing.T) {
	for name, c := range map[string]struct {
		missing []string
		health  *addons.Health
		other   addons.Phase
		want    time.Duration
	}{
		"another failure":          {other: addons.PhaseSyncing},
		"in a cluster at rest":     {missing: []string{"namespace/shop"}, other: addons.PhaseSynced, want: 2 * time.Minute},
		"while another installs":   {missing: []string{"namespace/shop"}, other: addons.PhaseSyncing, want: 15 * time.Minute},
		"during an outage":         {missing: []string{"namespace/shop"}, health: &addons.Health{Status: addons.HealthDegraded}, other: addons.PhaseSyncing},
		"deleted with its objects": {missing: []string{"namespace/shop"}, health: &addons.Health{Status: addons.HealthMissing}, other: addons.PhaseSyncing},
	} {
		findings := observe(t,
			&addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: "shop"}, Status: addons.AddonStatus{Phase: addons.PhaseError, Adopted: true, Missing: c.missing, Health: c.health}},
			&addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: "other", CreationTimestamp: ago(5)}, Status: addons.AddonStatus{Phase: c.other}},
		).Findings[attention.Subject{Kind: attention.KindAddon, Name: "shop"}]

		active := slices.DeleteFunc(findings, func(f attention.Finding) bool { return !f.Active })
		if len(active) != 1 || active[0].Type != attention.SyncFailed || active[0].Grace != c.want {
			t.Errorf("%s: findings = %+v, want sync-failed with a grace of %s", name, active, c.want)
		}
	}
}

func TestARollbackThatWaitsForAHookNotifiesAtOnce(t *testing.T) {
	const message = "rollback to revision 1: stop it with: kubectl -n shop delete job migrate"

	findings := observe(t, &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: "shop"}, Status: addons.AddonStatus{
		Phase: addons.PhasePending, Adopted: true, Message: message, Hold: &addons.Hold{Reason: addons.HoldHook, Since: new(ago(0))},
	}}).Findings[attention.Subject{Kind: attention.KindAddon, Name: "shop"}]

	active := slices.DeleteFunc(findings, func(f attention.Finding) bool { return !f.Active })
	if len(active) != 1 || active[0].Message != message || active[0].Grace != 0 || active[0].Silent {
		t.Errorf("findings = %+v, want one that notifies with the command, without a grace", active)
	}
}
