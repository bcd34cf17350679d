package bench

import (
	"fmt"
	"testing"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
)

const (
	// helmReleases is the number of releases in the comparison with Helm.
	helmReleases = 100
	// helmConcurrency is the number of Helm commands that run in parallel.
	helmConcurrency = 8
)

// smallCharts returns n copies of smallChart under different names.
func smallCharts(n int) map[string]map[string]string {
	charts := map[string]map[string]string{}
	for i := range n {
		charts[numbered("small", i)] = smallChart
	}
	return charts
}

// smallAddons returns n numbered add-ons that use the given number of charts round-robin.
func (f *addonFleet) smallAddons(name string, n, charts int) []*addons.Addon {
	var all []*addons.Addon
	for i := range n {
		all = append(all, f.addon(numbered(name, i), numbered("small", i%charts)))
	}
	return all
}

// BenchmarkAddonSync100 times the first sync of 100 add-ons of four objects, and then, with
// Fairlead stopped, 8 parallel Helm commands installing the same charts. It logs the requests by verb and resource.
//
//   - x-helm-parallel: Fairlead's seconds divided by helm-parallel-seconds.
//   - MiB: the peak memory of the worker and its renderers. MiB-sum is the sum of their RSS.
//   - requests/addon: API server requests, except watches and Leases. It includes health checks.
//   - activities/sync, local-activities/sync, workflow-tasks/sync: the mean number in a first sync.
//   - largest-event-bytes: the largest event in any history.
//
// The objects are a ConfigMap, a ServiceAccount, a Service and a Deployment, from a chart on loopback.
// BenchmarkKustomizations100 has them in overlays of one git repository.
func BenchmarkAddonSync100(b *testing.B) {
	n := min(helmReleases, *addonSize)
	releases := map[string]string{}
	for i := range n {
		releases[numbered("release", i)] = numbered("small", i)
	}
	for b.Loop() {
		f, took := firstSyncs(b, n)
		f.stop()
		helm := f.newHelm().install(helmConcurrency, releases)
		b.ReportMetric(helm.Seconds(), "helm-parallel-seconds")
		b.ReportMetric(took.Seconds()/helm.Seconds(), "x-helm-parallel")
	}
}

// BenchmarkAddonSync1000 shows how first syncs scale. It has the method and metrics of BenchmarkAddonSync100, but
// runs no Helm and reports no ratio.
func BenchmarkAddonSync1000(b *testing.B) {
	for b.Loop() {
		firstSyncs(b, *addonSize)
	}
}

func firstSyncs(b *testing.B, n int) (*addonFleet, time.Duration) {
	f := newWorld(b).newAddonFleet(smallCharts(helmReleases))
	f.sync(f.addon(f.namespace+"-first", numbered("small", 0))) // warm up the worker
	f.memory.reset()
	before := f.requestCounts()
	took := f.sync(f.smallAddons(f.namespace, n, helmReleases)...)
	after := f.requestCounts()
	b.Log(after.breakdown(before))
	b.ReportMetric(0, "ns/op") // would include the set-up
	b.ReportMetric(took.Seconds(), "seconds")
	b.ReportMetric(f.memory.MiB(), "MiB")
	b.ReportMetric(f.memory.residentMiB(), "MiB-sum")
	b.ReportMetric(float64(after.sum(isRequest)-before.sum(isRequest))/float64(n), "requests/addon")
	stats := f.readFirstSyncStats(b)
	all := float64(len(f.objects))
	b.ReportMetric(float64(stats.activities)/all, "activities/sync")
	b.ReportMetric(float64(stats.localActivities)/all, "local-activities/sync")
	b.ReportMetric(float64(stats.workflowTasks)/all, "workflow-tasks/sync")
	b.ReportMetric(float64(stats.largest), "largest-event-bytes")
	return f, took
}

// BenchmarkKustomizations100 is BenchmarkAddonSync100 with 100 overlays of one base, in one git repository.
func BenchmarkKustomizations100(b *testing.B) {
	files := map[string]string{}
	resources := "resources:\n"

	for name, text := range smallBase {
		files["base/"+name] = text
		resources += "- " + name + "\n"
	}

	files["base/kustomization.yaml"] = resources
	n := min(helmReleases, *addonSize)

	for i := range n + 1 {
		files[numbered("overlay", i)+"/kustomization.yaml"] = fmt.Sprintf("resources: [../base]\nnamePrefix: o%d-\nimages: [{name: web, newTag: v2}]\n", i)
	}

	server, _ := testutil.NewGitRepo(b, files).ServeCounting()

	for b.Loop() {
		f := newWorld(b).newAddonFleet(nil)

		all := f.smallAddons(f.namespace, n+1, 1)
		for i, a := range all {
			a.Spec.Source = addons.AddonSource{Git: &addons.GitSource{Repo: server.URL, Revision: "main", Path: numbered("overlay", i)}}
		}

		f.sync(all[0]) // warm up the worker
		f.memory.reset()
		b.ReportMetric(f.sync(all[1:]...).Seconds(), "seconds")
		b.ReportMetric(f.memory.MiB(), "MiB")
		b.ReportMetric(0, "ns/op") // would include the set-up
	}
}

// smallBase has the kinds of smallChart.
var smallBase = map[string]string{
	"config.yaml":  "{apiVersion: v1, kind: ConfigMap, metadata: {name: web}, data: {color: blue}}",
	"account.yaml": "{apiVersion: v1, kind: ServiceAccount, metadata: {name: web}}",
	"service.yaml": "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {clusterIP: None, selector: {app: web}, ports: [{port: 80}]}}",
	"deployment.yaml": `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {serviceAccountName: web, containers: [{name: web, image: web, envFrom: [{configMapRef: {name: web}}]}]}
`,
}
