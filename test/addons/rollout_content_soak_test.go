//go:build soak

package addons_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"helm.sh/helm/v3/pkg/chart/loader"
	"helm.sh/helm/v3/pkg/chartutil"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/eventually"
)

func TestSoakSimulatedSequences(t *testing.T) { simulateSequences(t, 100) }

// TestSoakPromotionOnRealClusters runs two scenarios, and a sequence for each layout. Each has its own add-on,
// repository and GitSyncs in the same two clusters.
func TestSoakPromotionOnRealClusters(t *testing.T) {
	const steps = 8
	p := newPipeline(t, time.Second, time.Minute, "24h")
	charts := p.serveParts(steps)
	var running sync.WaitGroup
	start := func(name string, seed uint64, run func(*stagedRun)) {
		running.Go(func() { t.Run(name, func(t *testing.T) { run(p.sequence(t, name, charts, seed)) }) })
	}
	start("rolled-back-values", 1, holdsRolledBackValues)
	start("soaked-commit", 0, takesSoakedCommit)
	running.Wait() // the sequences freeze the clusters
	for seed := range uint64(len(layouts)) {
		start(layouts[seed], seed, func(s *stagedRun) {
			s.play(steps)
			s.pass(2)
			eventually.Sees(s, "production converges", timeout, func() (bool, string) {
				fault, behind := s.fault()
				return !behind, fault + "\n" + strings.Join(s.log, "\n")
			})
			s.check()
			_, ran := s.runs()
			s.Logf("production ran %d of %d commits", len(ran), len(s.production))
		})
	}
	running.Wait()
}

// holdsRolledBackValues merges values that staging has rolled back into a branch that has a value of its own.
func holdsRolledBackValues(s *stagedRun) {
	p := s.clusterPair.(*realPair)
	s.changeOwn()
	own := p.production.awaitTag(s.name, tip(s.production).tag())
	if got, want := tip(own.Status.History).Message, "not tested in staging, because only this cluster has it: values.own"; !strings.Contains(got, want) {
		s.Errorf("the history says %q, want %q", got, want)
	}
	s.change(valuePart, true)
	p.staging.awaitAddon(s.name, "rolled back", func(st *addons.AddonStatus) bool { return st.Rollback != nil && st.Sync == nil })
	s.promote()
	s.Log(p.production.awaitHold(s.name, "(values.value), and has rolled back").Status.Hold.Message)

	// The values are held after staging has moved on, too.
	s.change(valuePart, false)
	s.Log(p.production.awaitHold(s.name, "failed in staging").Status.Hold.Message)
	s.promote()
	p.production.awaitTag(s.name, tip(s.production).tag())
	s.check()
}

// takesSoakedCommit opens a window after a bad commit has followed one that soaked.
func takesSoakedCommit(s *stagedRun) {
	p := s.clusterPair.(*realPair)
	s.setWindow(false)
	s.change(filePart, false)
	good := tip(s.production)
	p.production.awaitHold(s.name, "the next window opens")
	s.change(filePart, true)
	s.Log(p.production.awaitHold(s.name, "is the newest that has soaked, while staging has not accepted").Status.Hold.Message)
	s.setWindow(true)
	held := p.production.awaitAddon(s.name, "the good commit runs, and the bad one is held", func(st *addons.AddonStatus) bool {
		return p.production.tag(s.name) == good.tag() && st.Hold != nil && st.Hold.Reason == addons.HoldFollow
	})
	s.Log(tip(held.Status.History).Message)
	if tests := held.Status.CurrentRelease().Tests; tests != addons.TestsPassed {
		s.Errorf("the tests of the good commit are %q, want Passed", tests)
	}
	s.check()
}

// serveParts serves a good and a bad version of a chart for each change. Its image's tag is a content's.
func (p *pipeline) serveParts(changes int) string {
	dir := p.TempDir()
	chart, err := loader.Load("testdata/staged")
	p.staging.must(err)
	const tag = `{{ $t := printf "%s_%s_%s_%s" .Chart.Version .Values.value .Values.file .Values.own }}{{ if contains "bad" $t }}fail-{{ end }}{{ $t }}`
	chart.Templates[0].Data = []byte(strings.ReplaceAll(string(chart.Templates[0].Data), "{{ .Values.tag }}", tag))
	for i := range changes + 1 {
		for _, suffix := range []string{"", "-bad"} {
			chart.Metadata.Name, chart.Metadata.Version = "parts", fmt.Sprintf("1.0.%d%s", i, suffix)
			_, err = chartutil.Save(chart, dir)
			p.staging.must(err)
		}
	}
	p.staging.run("helm", "repo", "index", dir)
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	p.Cleanup(server.Close)
	return server.URL
}

// realPair is one add-on in a pipeline.
type realPair struct {
	*pipeline

	name string
}

// sequence returns a sequence whose first content runs in both clusters.
func (p *pipeline) sequence(t *testing.T, name, charts string, seed uint64) *stagedRun {
	const soak = 8 * time.Second
	s := newStagedRun(t, name, charts, seed, soak)
	s.clusterPair = &realPair{&pipeline{T: t, staging: p.staging, production: p.production, soak: soak}, name}
	follower := s.gitSync(true, time.Second, p.staging.apiURL)
	follower.Followed()[0].TokenSecretRef = &addons.SecretRef{Name: "staging-read"}
	p.staging.must(p.staging.client.Create(t.Context(), s.gitSync(false, time.Second, "")))
	p.staging.awaitTag(name, tip(s.staging).tag())
	p.production.must(p.production.client.Create(t.Context(), follower))
	p.production.awaitTag(name, tip(s.production).tag())
	return s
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
