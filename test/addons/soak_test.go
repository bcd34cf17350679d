//go:build soak

package addons_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/compat"
)

// defaultCharts have custom resources, a generated Secret and a lookup. A long run compares every chart in testdata.
var defaultCharts = []string{"testdata/charts/own-kinds", "testdata/charts/random-secret", "testdata/charts/lookup-flip-flop"}

// TestSoakChartsMatchHelm runs the differential test on each chart folder in $CHARTS, one at a
// time so that all cluster-scoped objects can be compared. A folder may have an upgrade.yaml of values. After
// `make tools`, run:
//
//	CHARTS=/path/to/charts go test -tags verify,soak -timeout 30m -run TestSoakChartsMatchHelm ./test/addons
func TestSoakChartsMatchHelm(t *testing.T) {
	e := newEnv(t)
	e.kinds = nil
	e.start(localtest.Fairlead(t))

	charts := testutil.PickSize(defaultCharts, e.charts("testdata/charts"))
	if dir := os.Getenv("CHARTS"); dir != "" {
		charts = e.charts(dir)
	}

	for _, chart := range charts {
		t.Run(filepath.Base(chart), func(t *testing.T) {
			e := e.subtest(t, filepath.Base(chart))
			existing := sets.New[types.UID]()
			for _, o := range e.objects(func(client.Object) bool { return true }) {
				existing.Insert(o.GetUID())
			}
			e.matchesHelm(chart, func(o client.Object) bool { return !existing.Has(o.GetUID()) })
		})
	}
}

// TestSoakSequencesMatchHelm runs sequences of operator actions on a small chart. If $CHARTS is set, it
// runs 6 sequences on each chart in that directory instead. Each chart needs an entry in profiles.
func TestSoakSequencesMatchHelm(t *testing.T) {
	e := newEnv(t)
	e.start(localtest.Fairlead(t))
	charts := []string{"testdata/charts/shop"}
	count := testutil.PickSize(3, 200) // three seeds have each kind of one-way change

	if dir := os.Getenv("CHARTS"); dir != "" {
		charts, count = e.charts(dir), 6
	}
	seeds := make([]uint64, count)
	for i := range seeds {
		seeds[i] = uint64(i)
	}
	for _, chart := range charts {
		t.Run(filepath.Base(chart), func(t *testing.T) { e.subtest(t, "sequences").runSequences(chart, seeds) })
	}
}

// TestSoakCompatAddonsAreNotTouched installs add-ons with a released binary, and checks that the current
// binary takes them over without changing their objects.
func TestSoakCompatAddonsAreNotTouched(t *testing.T) {
	compat.Since(compat.V010).Run(t, checkUpgradeFrom)
}

func checkUpgradeFrom(t *testing.T, release compat.Release) {
	root := newEnv(t)
	stop := root.start(localtest.Program(t, release.Program()))
	all, before, hooks := map[string]env{}, map[string]snapshot{}, map[string]int{}
	for _, name := range []string{"is-upgrade", "random-secret", "second-look-restart", "lookup-flip-flop", "final-newline", "argo-hooks"} {
		e := root.subtest(t, "old-"+string(release)+"-"+name)
		if name == "argo-hooks" {
			finishJobs := e.completeJobs()
			hooks[name] = len(e.install(e.repository(name)).HookRuns)
			// The oldest release does not wait for these Jobs, and completing one changes its resource version.
			finishJobs()
		} else {
			spec, _ := e.serve("testdata/charts/" + name)
			e.install(spec)
		}
		all[name], before[name] = e, e.versions(nil)
	}
	stop()
	root.start(localtest.Fairlead(t))
	for name, e := range all {
		e.refresh(addons.PhaseSynced) // the second reconcile is never in a run that the released binary started
		if s := e.refresh(addons.PhaseSynced); len(s.History) != 1 || len(s.HookRuns) != hooks[name] {
			t.Errorf("%s: history %v, hooks %v", name, s.History, s.HookRuns)
		}
		e.equal(name, before[name], e.versions(nil))
	}
	for name, field := range map[string]string{"is-upgrade": "Secret db .data.password", "lookup-flip-flop": "ConfigMap shared .metadata.uid"} {
		e := all[name]
		value := e.snapshot(nil)[field]
		e.setValues("tag: next")
		e.wantFields(snapshot{field: value})
	}
	for _, e := range all { // the next subtest's older binary must not see Addons that the current one wrote
		e.remove(false)
	}
}

func TestSoakUninstallWaitsForASlowNeighbour(t *testing.T) {
	e := newEnv(t).subtest(t, "leaving")
	e.start(localtest.Fairlead(t))
	e.install(e.repository("web"))
	var requests atomic.Int32
	registry := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		requests.Add(1)
		<-t.Context().Done()
	}))
	t.Cleanup(registry.Close)
	source := &addons.HelmSource{Repo: "oci://" + registry.Listener.Addr().String(), Chart: "slow", Version: "1.0.0"}
	e.edit(`{"metadata":{"annotations":{"rendimiento.ai/uninstall":"true"}}}`, addons.PhaseSynced)
	slow := e.subtest(t, "slow").create(addons.AddonSpec{Source: addons.AddonSource{Helm: source}})
	e.must(e.client.Delete(t.Context(), e.addon()))

	// The add-on "slow" makes one request itself, and each attempt of the uninstall adds one.
	s := e.await("the uninstall is retried", func(addons.AddonStatus) bool { return requests.Load() >= 3 })
	if s.Phase != addons.PhaseUninstalling || len(s.History) != 1 {
		t.Errorf("phase %s, history %v", s.Phase, s.History)
	}
	e.must(e.client.Delete(t.Context(), slow))
	e.delete(e.addon())
	e.equal("after the uninstall", snapshot{}, e.versions(nil))
}

// charts lists the chart folders in dir.
func (e env) charts(dir string) []string {
	all, err := filepath.Glob(filepath.Join(dir, "*", "Chart.yaml"))
	if len(all) == 0 {
		e.Fatalf("no charts in %s: %v", dir, err)
	}
	for i := range all {
		all[i] = filepath.Dir(all[i])
	}
	return all
}
