//go:build soak

package addons_test

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// By default, this runs the layouts that TestSimulatedSequences omits.
func TestSoakSimulatedSequences(t *testing.T) {
	parallelUnlessLong(t)

	simulateSequences(t, testutil.PickSize([]uint64{3, 4, 5, 45}, seedsFrom(0, 100)))
}

// With this seed, both clusters have the same texts and lists.
func TestSoakAWorkaroundInStagingAsks(t *testing.T) {
	parallelUnlessLong(t)

	playLikeness(t, 257)
}

// TestSoakPromotionFailsClosed runs random sequences, and bounds the needless questions.
func TestSoakPromotionFailsClosed(t *testing.T) {
	parallelUnlessLong(t)

	const maxNeedlessPercent = 2

	// The last four seeds once found a fault.
	sum := playSettings(t, settingsSeeds(t, 0, 1, 2, 3, 17, 230, 246, 257))
	percent := 100 * float64(sum.needless) / float64(sum.changes)
	t.Logf("%d changes, %d questions, %d of them needless: %.1f %% of the changes", sum.changes, sum.questions, sum.needless, percent)

	if percent >= maxNeedlessPercent {
		t.Errorf("want under %d %%", maxNeedlessPercent)
	}
}

// TestSoakPromotionNeedsARun is TestSoakPromotionFailsClosed with workloads that do not run every change.
func TestSoakPromotionNeedsARun(t *testing.T) {
	parallelUnlessLong(t)

	sum := playSettings(t, settingsSeeds(t, 1, 2, 3), (*settingsRun).idleWorkload)
	t.Logf("%d changes, %d questions, %d of them needless", sum.changes, sum.questions, sum.needless)
}

// settingsSeeds returns the given seeds. In a long run, or if $FIRST_SEED is set, it returns 300 from that seed on.
func settingsSeeds(t *testing.T, small ...uint64) []uint64 {
	text := os.Getenv("FIRST_SEED")
	if text == "" && !testutil.IsLongRun() {
		return small
	}

	first, err := strconv.ParseUint(cmp.Or(text, "0"), 10, 64)
	env{T: t}.must(err)

	return seedsFrom(first, 300)
}

func seedsFrom(first, count uint64) (seeds []uint64) {
	for i := range count {
		seeds = append(seeds, first+i)
	}

	return seeds
}

// TestSoakPromotionOnRealClusters runs the cases about rendered fields, and then random sequences: in a long run, a
// chart and a kustomization in each layout. Each has its own add-on, repository and GitSyncs in the same two clusters.
func TestSoakPromotionOnRealClusters(t *testing.T) {
	parallelUnlessLong(t)

	p := newPipeline(t, time.Second, time.Minute, "24h")
	charts := serveParts(t, 5*sequenceSteps)
	var running sync.WaitGroup
	start := func(name, dependency string, seed uint64, run func(*stagedRun)) {
		running.Go(func() {
			t.Run(name, func(t *testing.T) { run(p.sequence(t, site{name: name, charts: charts}, dependency, seed)) })
		})
	}
	// The default cases end in a hold, however slow the clusters are. Like seed 5, they have a kustomization, whose
	// soak is short.
	cases := testutil.PickSize([]string{"moved-into-base", "patch"}, slices.Sorted(maps.Keys(renderedCases)))
	for names := range slices.Chunk(cases, 4) {
		for _, name := range names {
			start(name, "", renderedCases[name].seed(), renderedCases[name].checkOnRealClusters)
		}
		running.Wait() // more at once would slow the clusters by a soak
	}

	for _, seed := range testutil.PickSize([]uint64{5}, seedsFrom(0, 2*uint64(len(layouts)))) {
		start(fmt.Sprint("sequence-", seed), "d0", seed, func(s *stagedRun) {
			s.play(testutil.PickSize(3, sequenceSteps))
			want := s.fix()
			production := s.clusterPair.(*realPair).production
			production.awaitAddon(s.name, "runs the fix, or asks", func(st *addons.AddonStatus) bool {
				return production.tag(s.name) == want.tag() || st.Hold != nil && st.Hold.Cause.Asks()
			})
			s.check(s.unsafe())
			s.Logf("production ran %s", s.applied())
		})
	}
	running.Wait()
}

func (c promotionCase) checkOnRealClusters(s *stagedRun) {
	c.run(s)
	s.check(s.unsafe())
	production := s.clusterPair.(*realPair).production
	eventually.Sees(s, "production runs "+c.ran, timeout, func() (bool, string) { return s.applied() == c.ran, s.applied() })
	if c.hold != "" {
		s.Log(production.awaitHold(s.name, c.hold).Status.Hold.Message)
	}
	production.awaitAddon(s.name, "a sync says "+c.note, func(st *addons.AddonStatus) bool { return strings.Contains(tip(st.History).Message, c.note) })
}

// realPair is one add-on in a pipeline.
type realPair struct {
	*pipeline

	name string
}

// sequence returns a sequence whose first content runs in both clusters.
func (p *pipeline) sequence(t *testing.T, at site, dependency string, seed uint64) *stagedRun {
	s := newStagedRun(t, at, dependency, seed, 8*time.Second)

	// A chart has remediation, so its upgrade must stay healthy for 15 s before its tests run. The cases expect a
	// change to be accepted within two soaks.
	if s.charts != "" {
		s.soak = 24 * time.Second
	}

	s.clusterPair = &realPair{&pipeline{T: t, staging: p.staging, production: p.production, soak: s.soak}, at.name}
	first := s.staging[0].content(false).tag()
	interval := s.soak / 8

	follower := s.gitSync(true, interval, p.staging.apiURL)
	follower.Spec.Follow[0].TokenSecretRef = &addons.SecretRef{Name: "staging-read"}

	p.staging.syncDuring(t, s.gitSync(false, interval, ""))
	p.staging.awaitTag(at.name, first)
	p.production.syncDuring(t, follower)
	p.production.awaitTag(at.name, first)

	return s
}

// syncDuring creates a GitSync, and deletes it when t ends, so that its polls do not slow the later cases.
func (s *stage) syncDuring(t *testing.T, g *addons.GitSync) {
	e := env{T: t}

	e.must(s.client.Create(t.Context(), g))
	t.Cleanup(func() { e.must(s.client.Delete(s.Context(), g)) })
}

func (p *realPair) rollBackStaging() {
	a := p.staging.awaitAddon(p.name, "idle", func(s *addons.AddonStatus) bool { return s.Phase != addons.PhaseSyncing })
	if target := previousHealthy(a); target > 0 {
		p.staging.fairlead("addon", "rollback", p.name, "--to-revision", fmt.Sprint(target), "--yes")
	}
}

func (p *realPair) pass(soaks float64) { time.Sleep(time.Duration(soaks * float64(p.soak))) }

func (p *realPair) setWindow(open bool) {
	windows := "null"
	if !open {
		windows = fmt.Sprintf(`[{"cron":"0 0 1 %d *","duration":"1h"}]`, time.Now().AddDate(0, 6, 0).Month())
	}
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"windows":%s}}`, windows))
	p.production.must(p.production.client.Patch(p.Context(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: p.name}}, patch))
}

func (p *realPair) setFrozen(production, frozen bool) {
	cluster := map[bool]*stage{false: p.staging, true: p.production}[production]
	if frozen {
		cluster.fairlead("freeze", "--reason", p.name)
	} else {
		cluster.fairlead("unfreeze")
	}
}

func (p *realPair) runs() (staging, production []tagRun) {
	return p.staging.history(p.name), p.production.history(p.name)
}
