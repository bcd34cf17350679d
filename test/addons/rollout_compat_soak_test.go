//go:build soak

package addons_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// oldClusterHold is part of the hold's message while the followed cluster runs 0.11.0 or earlier.
const oldClusterHold = "upgrade that cluster"

// TestSoakCompatFollowAcrossVersions upgrades one of two clusters, or both, during a hold. The upgrade must apply
// nothing, and production must then read the report of a staging cluster that is newer, or older, than itself. If staging
// runs 0.11.0 or earlier, production must hold every change until staging is upgraded.
func TestSoakCompatFollowAcrossVersions(t *testing.T) {
	t.Parallel()
	compat.Since(compat.V040).ByDefault(compat.V040, compat.Newest).Run(t, func(t *testing.T, release compat.Release) {
		t.Parallel()

		// TestSoakCompatStalledAndRejectedHolds covers a production cluster that is upgraded first.
		byDefault := "staging"
		if release == compat.Newest {
			byDefault = "both"
		}

		for _, upgraded := range testutil.PickSize([]string{byDefault}, []string{"staging", "production", "both"}) {
			t.Run(upgraded, func(t *testing.T) { checkFollowAcrossVersions(t, release, upgraded) })
		}
	})
}

func checkFollowAcrossVersions(t *testing.T, release compat.Release, upgraded string) {
	t.Parallel()

	released := localtest.Program(t, release.Program())
	p := connect(t, newStage(t, released, "24h"), newStage(t, released, "24h"), 2*time.Second, time.Second)
	p.define("shop", "60s", "staging", "production")
	p.setTag("shop", "one")
	p.commit()
	p.production.awaitTag("shop", "one")
	p.setTag("shop", failTag)
	p.commit()
	p.production.awaitHold("shop", "has rolled back")

	if stored := p.staging.awaitAddon("shop", "idle", isIdle).Status.Content; release.AtLeast(compat.V050) && (stored == nil || len(stored.Records) != 2) {
		t.Fatalf("staging's status.content = %+v, want a record for each tag", stored)
	}

	hasRendered := release.AtLeast(compat.V060)
	if stored := p.staging.awaitAddon("shop", "idle", isIdle).Status.Rendered; hasRendered && (stored == nil || len(stored.Records) != 2) {
		t.Fatalf("staging's status.rendered = %+v, want a record for each tag", stored)
	}

	hasSoaks := release.AtLeast(compat.V0130)
	if stored := p.staging.awaitAddon("shop", "idle", isIdle).Status.Soaks; hasSoaks && len(stored) < 2 {
		t.Fatalf("staging's status.soaks = %+v, want a record for each tag", stored)
	}

	stages := map[string][]*stage{"staging": {p.staging}, "production": {p.production}, "both": {p.staging, p.production}}[upgraded]

	var afterUpgrade []func()
	if release.AtLeast(compat.V080) {
		afterUpgrade = []func(){stages[0].beginStoredSettings(), p.beginUnrunChangeAndUninstall(upgraded != "staging" && !hasSoaks)}
	}

	for _, s := range stages {
		s.upgradeWithoutChanges("shop")
	}

	if upgraded == "production" && !release.AtLeast(compat.V0120) {
		p.production.awaitHold("shop", oldClusterHold)
		p.staging.upgradeWithoutChanges("shop")
	}

	for _, finish := range afterUpgrade {
		finish()
	}

	// A follower asks about every change while the followed cluster has no records.
	if upgraded == "production" && release == compat.V0120 {
		p.setTag("shop", "unrecorded")
		p.commit()
		p.production.awaitHold("shop", "waiting for approval: staging has no record of its releases")
		p.staging.upgradeWithoutChanges("shop")
	}

	// The hold's message names the new commit only after production has read a report from the upgraded pair.
	p.setTag("shop", failTag+"-again")
	p.commit()
	commit, err := p.staging.command("git", "-C", p.repo, "rev-parse", "HEAD").Output()
	p.staging.must(err)
	p.production.awaitAddon("shop", "the new commit is held after staging's rollback", func(s *addons.AddonStatus) bool {
		return s.Hold != nil && strings.Contains(s.Hold.Message, "has rolled back") && strings.Contains(s.Hold.Message, string(commit[:7]))
	})
	p.setTag("shop", "two")
	p.commit()
	p.production.awaitTag("shop", "two")
	p.checkSoaked("shop")
}

// TestSoakCompatStalledAndRejectedHolds upgrades production, and then staging, during the holds whose causes release
// c43d644b began to store.
func TestSoakCompatStalledAndRejectedHolds(t *testing.T) {
	t.Parallel()
	compat.Since(compat.V070).Run(t, checkHoldCausesFrom)
}

func checkHoldCausesFrom(t *testing.T, release compat.Release) {
	t.Parallel()

	const input = "staging-override-hides-rejection"

	released := localtest.Program(t, release.Program())
	p := connect(t, newStage(t, released, "24h"), newStage(t, released, "24h"), time.Second, time.Minute)
	rejected := p.install(t, "rejected", readCase(t, input, "rejected"))
	stalled := p.install(t, "stalled", readCase(t, input, "stalled"))

	// Staging recovers by an override, so only its records show the failure.
	bad := rejected.replace("values/common.yaml", "port: 5432", "port: 9")
	rejected.awaitCause(addons.HoldRejected, bad, "is not healthy")
	rejected.replace("values/staging.yaml", "host:", "port: 5432\nhost:")

	// Production asks for a value that staging has tried and reverted.
	stalled.replace("values/staging.yaml", "host:", "workers: 4\nhost:")
	stalled.outlastSoak()
	stalled.replace("values/staging.yaml", "workers: 4\n", "")
	stalled.outlastSoak()
	stalled.replace("values/production.yaml", "host:", "workers: 4\nhost:")

	// From an earlier release, the rejection asks afterwards, because staging's records begin with the upgrade.
	causeAfterUpgrade := addons.HoldStalled
	if release.AtLeast(compat.V0130) {
		causeAfterUpgrade = p.production.awaitHold(rejected.name, "failed in staging").Status.Hold.Cause
	} else {
		rejected.awaitCause(addons.HoldRejected, bad, "failed in staging")
	}

	stalled.awaitCause(addons.HoldStalled)

	// held makes production judge both plans again, and returns what an upgrade must not change.
	held := func() (state []string) {
		for _, c := range []promotedCase{rejected, stalled} {
			s := p.production.subtest(t, c.name).refresh(addons.PhasePending)
			if s.Hold == nil {
				t.Fatalf("%s has no hold: %s", c.name, s.Message)
			}

			state = append(state, fmt.Sprint(s.Hold.Since, s.Plan.Hash, s.History, c.data()))
		}

		return state
	}
	before := held()

	for i, s := range []*stage{p.production, p.staging} {
		s.upgrade()
		s.awaitAPIAnswers()

		// Production cannot judge the changes yet.
		if s == p.production && !release.AtLeast(compat.V0120) {
			for _, c := range []promotedCase{rejected, stalled} {
				s.subtest(t, c.name).refresh(addons.PhasePending)
				c.awaitCause("", oldClusterHold)
			}

			continue
		}

		// Staging's records begin with its first status after the upgrade.
		for _, c := range []promotedCase{rejected, stalled} {
			p.staging.subtest(t, c.name).refresh(addons.PhaseSynced)
		}

		time.Sleep(3 * caseSoak / 2)

		if diff := cmp.Diff(before, held()); diff != "" {
			t.Errorf("upgrade %d changed the holds (-before +after):\n%s", i+1, diff)
		}
	}

	rejected.awaitCause(causeAfterUpgrade)
	stalled.awaitCause(addons.HoldStalled)

	// An approval ends the one hold, and a fix the other.
	p.production.fairlead("addon", "sync", stalled.name)
	stalled.awaitData("workers", "4")
	rejected.replace("values/common.yaml", "port: 9", "port: 5432")
	rejected.replace("values/common.yaml", "workers: 2", "workers: 4")
	rejected.awaitData("workers", "4")
}

// upgradeWithoutChanges upgrades a cluster, and checks that a git sync and a reconcile then change nothing.
func (s *stage) upgradeWithoutChanges(name string) {
	before := s.awaitAddon(name, "idle", isIdle)
	s.upgrade()
	s.kubectl("annotate", "--overwrite", "gitsync/main", "radd/"+name, addons.AnnotationRefresh+"=upgraded")
	s.kubectl("wait", "gitsync/main", "--for=jsonpath={.status.observedInputs}=1/upgraded", "--timeout="+timeout.String())
	after := s.awaitAddon(name, "reconciled with digests", func(st *addons.AddonStatus) bool {
		return st.ObservedInputs != before.Status.ObservedInputs && st.Content != nil && st.Rendered != nil
	})
	state := func(a *addons.Addon) string {
		return fmt.Sprint(a.Generation, a.Annotations[addons.AnnotationSource], a.Status.Phase, a.Status.AppliedHash, a.Status.History)
	}
	if state(after) != state(before) {
		s.Errorf("the upgrade changed %s from %s to %s", name, state(before), state(after))
	}
	// Release 0.4.0 stored no content.
	if diff := cmp.Diff(before.Status.Content, after.Status.Content); before.Status.Content != nil && diff != "" {
		s.Errorf("the upgrade changed status.content of %s (-before +after):\n%s", name, diff)
	}

	// Release 0.13.0 began to store status.soaks. A reconcile may complete a record, but must not restart or forget a soak.
	soaks := func(a *addons.Addon) (records []string) {
		for _, r := range a.Status.Soaks {
			records = append(records, fmt.Sprint(r.Hash, r.StartedAt, r.FailedAt))
		}

		return records
	}
	if diff := cmp.Diff(soaks(before), soaks(after)); len(before.Status.Soaks) > 0 && diff != "" {
		s.Errorf("the upgrade changed status.soaks of %s (-before +after):\n%s", name, diff)
	}

	// Release 0.6.0 began to store status.rendered. Followers judge by its records. The refresh may store the same
	// fields as a new render, so the reference to the render is not compared.
	if before.Status.Rendered == nil {
		return
	}

	evidence := func(h *addons.ContentHistory) addons.ContentHistory {
		return addons.ContentHistory{Records: h.Records, Partial: h.Partial, Rejected: h.Rejected}
	}
	if diff := cmp.Diff(evidence(before.Status.Rendered), evidence(after.Status.Rendered)); diff != "" {
		s.Errorf("the upgrade changed status.rendered of %s (-before +after):\n%s", name, diff)
	}
}

func (s *stage) awaitAPIAnswers() {
	s.Helper()
	eventually.Sees(s, "the API answers", timeout, func() (bool, string) {
		out, err := s.tryFairlead("addon", "list")
		return err == nil, out
	})
}

// upgrade stops all components, and then starts them with the current binary.
func (s *stage) upgrade() {
	for component := range s.arguments {
		s.kill(component)
	}
	s.binary = localtest.Fairlead(s)
	for component := range s.arguments {
		s.launch(component)
	}
}
