//go:build verify

package addons_test

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/temporal/wire"
)

// A simulated pair advances one tick at a time. Staging polls git every second tick, and production every third.
const tick, simulatedSoak = time.Minute, 6 * time.Minute

// sequenceSteps is the length of a random sequence. With its last fix, it has fewer than five times as many values.
const sequenceSteps = 12

// TestSimulatedSequences runs a chart with cherry-picked commits. TestSoakSimulatedSequences runs more.
func TestSimulatedSequences(t *testing.T) {
	t.Parallel()
	simulateSequences(t, []uint64{2})
}

// simulateSequences runs one sequence for each seed.
func simulateSequences(t *testing.T, seeds []uint64) {
	repository := serveParts(t, 5*sequenceSteps)
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s, p := simulate(t, repository, seed)
			s.pushOld("Add old", oldDefinition, "staging", "production")
			s.definesOld = true
			s.read = map[content]bool{}
			p.polled = func(production bool) {
				if production || s.layout == oneBranch {
					newest := tip(s.production)
					s.read[newest.content(true)] = true
				}
			}

			s.pass(0.5)
			s.play(sequenceSteps)
			s.pass(3)
			s.check(s.unsafe())

			// After so many edits for single clusters, production may ask. It must not wait in silence.
			if behind := s.behind(); p.production.status.Hold.Cause == "" {
				s.check(behind)
			}

			want := s.fix()
			s.pass(3)
			s.check(s.unsafe())

			if got := tip(p.production.ran).tag; got != want.tag() && !addons.HoldCause(p.production.status.Hold.Cause).Asks() {
				s.check(fmt.Sprintf("production ends on %s, want the fix %s: %s", got, want.tag(), p.production.status.Hold.Message))
			}

			s.check(p.misjudgedUninstall())
			t.Logf("%s: production ran %d of %d commits", s.layout, len(p.production.ran), len(s.production))
		})
	}
}

// simulatedPair runs the real git sync, renders, holds, status writes and reports on real git, with a fake clock. It
// stands in for Kubernetes, and for the workflow that orders the steps.
type simulatedPair struct {
	staging, production *simulated
	clock               *clocktesting.FakePassiveClock
	ticks               int
	// polled, if it is set, is called when a cluster has polled git.
	polled func(production bool)
}

// simulate returns a sequence whose first content runs in both clusters.
func simulate(t *testing.T, repository string, seed uint64) (*stagedRun, *simulatedPair) {
	s := newStagedRun(t, site{name: "app", charts: repository}, "", seed, simulatedSoak)
	p := s.connect()
	s.pass(2)
	return s, p
}

// connect gives the sequence two simulated clusters.
func (s *stagedRun) connect() *simulatedPair {
	t := s.T
	p := &simulatedPair{clock: clocktesting.NewFakePassiveClock(time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC))}
	p.staging = newSimulated(t, p.clock, s.gitSync(false, 2*tick, ""))
	server := httptest.NewServer(p.staging)
	t.Cleanup(server.Close)
	p.production = newSimulated(t, p.clock, s.gitSync(true, 3*tick, server.URL))
	s.clusterPair = p

	return p
}

func (s *stagedRun) gitSync(production bool, interval time.Duration, staging string) *addons.GitSync {
	g := &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: s.name}}
	g.Spec = addons.GitSyncSpec{Repo: s.main.Remote, Branch: "main", Path: clusterName(production), Interval: &metav1.Duration{Duration: interval}}
	if production {
		g.Spec.Repo, g.Spec.Branch = s.release.Remote, s.release.Git("branch", "--show-current")
		g.Spec.Soak = s.soak.String()
		g.Spec.Follow = []addons.FollowedCluster{{Name: "staging", URL: staging}}

		// Each cluster has its own namespace and registry, so even the first install is untested.
		g.Spec.ApproveUntested = new(false)
	}
	return g
}

func (p *simulatedPair) pass(soaks float64) {
	for range int(soaks * float64(simulatedSoak/tick)) {
		p.ticks++
		p.clock.SetTime(p.clock.Now().Add(tick))
		p.production.step(p.ticks%3 == 0)
		p.staging.step(p.ticks%2 == 0)

		if anyPolled := p.ticks%3 == 0 || p.ticks%2 == 0; anyPolled && p.polled != nil {
			p.polled(p.ticks%3 == 0)
		}
	}
}

func (p *simulatedPair) setWindow(open bool) {
	g := p.production.gitSync()
	g.Spec.Windows = nil
	if !open {
		g.Spec.Windows = []addons.Window{{Cron: "0 0 1 7 *", Duration: "1h"}}
	}
	p.production.must(p.production.Client.Update(p.production.Context(), g))
}

func (p *simulatedPair) setFrozen(production, frozen bool) {
	c := map[bool]*simulated{false: p.staging, true: p.production}[production]
	freeze := promotion.FreezeSwitch{Client: c.Client, Namespace: c.System}
	_, err := freeze.Clear(c.Context())
	if frozen {
		_, err = freeze.Set(c.Context(), "incident", "olga")
	}
	c.must(err)
}

func (p *simulatedPair) rollBackStaging() {
	c := p.staging
	if target := previousHealthy(c.app()); target > 0 && c.status.Sync == nil {
		c.rollBack(wire.AddonRollback{Revision: target, SourceHash: c.planned.Content})
	}
}

// previousHealthy returns the number of the healthy release before the running one, or 0.
func previousHealthy(a *addons.Addon) int32 {
	for _, r := range slices.Backward(a.Status.Releases) {
		if r.Healthy && r.Hash != a.Status.AppliedHash && a.Status.Rollback == nil {
			return r.Number
		}
	}
	return 0
}

func (p *simulatedPair) runs() (staging, production []tagRun) { return p.staging.ran, p.production.ran }
