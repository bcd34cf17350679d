//go:build verify

package addons_test

import (
	"encoding/base64"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// concurrentScenarios keeps two cores busy while some scenarios wait.
const concurrentScenarios = 3

// byName iterates in the order of the keys, so that scenarios which share a cluster meet the same state in every run.
func byName[S any](scenarios map[string]S) iter.Seq2[string, S] {
	return func(yield func(string, S) bool) {
		for _, name := range slices.Sorted(maps.Keys(scenarios)) {
			if !yield(name, scenarios[name]) {
				return
			}
		}
	}
}

// together runs concurrent subtests in the order of their names, and waits for them. With t.Parallel, they would start
// in any order, and queue behind other tests while their own servers idle.
func together[S any](t *testing.T, scenarios map[string]S, run func(t *testing.T, name string, scenario S)) {
	var running sync.WaitGroup

	slots := make(chan struct{}, concurrentScenarios)
	for name, scenario := range byName(scenarios) {
		slots <- struct{}{}

		running.Go(func() {
			defer func() { <-slots }()

			t.Run(name, func(t *testing.T) { run(t, name, scenario) })
		})
	}

	running.Wait()
}

// runAlone runs scenarios one at a time, because they break their add-on's source. The uninstalls of concurrent
// scenarios would wait until that add-on renders again.
func (e env) runAlone(scenarios map[string]func(env)) {
	for name, scenario := range byName(scenarios) {
		e.Run(name, func(t *testing.T) { scenario(e.subtest(t, "s-"+name)) })
	}
}

func (e env) runInParallel(scenarios map[string]func(env)) {
	together(e.T, scenarios, func(t *testing.T, name string, scenario func(env)) { scenario(e.subtest(t, "s-"+name)) })
}

// runCases runs, in parallel, scenarios whose input is the folder of the same name in testdata/cases.
func (e env) runCases(cases map[string]func(env)) {
	together(e.T, cases, func(t *testing.T, name string, scenario func(env)) { scenario(e.subtest(t, name)) })
}

// runDisruptiveCases runs, one at a time, cases that would disturb other add-ons or be disturbed by them.
func (e env) runDisruptiveCases(cases map[string]func(env)) {
	for name, scenario := range byName(cases) {
		e.Run(name, func(t *testing.T) {
			e := e.subtest(t, name)
			scenario(e)
			e.remove(false)
		})
	}
}

func (e env) input(name string) string { return filepath.Join("testdata/cases", e.name, name) }

// serveCase publishes the given chart folders of the case in one repository, and returns a spec for version
// 1.0.0. Every chart must be named "c".
func (e env) serveCase(charts ...string) (addons.AddonSpec, *httptest.Server) {
	dir := e.TempDir()
	for _, chart := range charts {
		e.run("helm", "package", e.input(chart), "--destination", dir)
	}
	e.run("helm", "repo", "index", dir)
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	e.Cleanup(server.Close)
	return addons.AddonSpec{Source: addons.AddonSource{Helm: &addons.HelmSource{Repo: server.URL, Chart: "c", Version: "1.0.0"}}}, server
}

func (e env) caseChart() addons.AddonSpec {
	spec, _ := e.serve(e.input("chart"))
	return spec
}

// caseFolder returns a repository with the case's first commit.
func (e env) caseFolder() addons.AddonSpec { return e.repository("../cases/" + e.name + "/commit1") }

// push copies a folder of the case into the repository, commits it, and checks that the add-on reaches phase
// want.
func (e env) push(spec addons.AddonSpec, commit string, want addons.Phase) addons.AddonStatus {
	e.Helper()
	files, err := os.ReadDir(e.input(commit))
	e.must(err)
	for _, f := range files {
		data, err := os.ReadFile(filepath.Join(e.input(commit), f.Name()))
		e.must(err)
		e.must(os.WriteFile(filepath.Join(spec.Source.Git.Repo, f.Name()), data, 0o600))
	}
	e.commit(spec.Source.Git.Repo)
	return e.refresh(want)
}

func (e env) kubectl(args ...string) {
	e.Helper()
	e.run("kubectl", append([]string{"--namespace", e.name}, args...)...)
}

func (e env) kubectlOutput(args ...string) (string, error) {
	out, err := e.command(localtest.Program(e, "kubectl"), append([]string{"--namespace", e.name}, args...)...).CombinedOutput()
	return string(out), err
}

func (e env) setVersion(version string, want addons.Phase) addons.AddonStatus {
	e.Helper()
	return e.edit(fmt.Sprintf(`{"spec":{"source":{"helm":{"version":%q}}}}`, version), want)
}

func (e env) approve(s addons.AddonStatus) addons.AddonStatus {
	e.Helper()
	return e.edit(fmt.Sprintf(`{"spec":{"approve":%q}}`, s.Plan.Hash), addons.PhaseSynced)
}

// awaitField waits until a field of a live object, named as in snapshot, equals want. An empty want means
// absent.
func (e env) awaitField(field, want string) {
	e.Helper()
	eventually.Sees(e, field+" is "+want, timeout, func() (bool, string) {
		got := e.snapshot(nil)[field]
		return got == want, got
	})
}

func encoded(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }

func mergePatch(format string, args ...any) client.Patch {
	return client.RawPatch(types.MergePatchType, fmt.Appendf(nil, format, args...))
}
