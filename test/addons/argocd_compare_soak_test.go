//go:build soak

package addons_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/gitops/gittest"
)

const (
	// comparedSamples is the number of apps whose median gives a latency.
	comparedSamples = 9
	// comparedIdleTime covers one of Fairlead's sweeps of every add-on, and on average two of Argo CD's comparisons of every app.
	comparedIdleTime = 5 * time.Minute

	comparedTemplate = `
{apiVersion: v1, kind: ConfigMap, metadata: {name: {{ .Chart.Name }}}, data: {v: {{ .Values.v }}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: {{ .Chart.Name }}}, data: {a: Yg==}}
---
{apiVersion: v1, kind: Service, metadata: {name: {{ .Chart.Name }}}, spec: {clusterIP: None, ports: [{port: 80}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Chart.Name }}}
spec: {selector: {matchLabels: {app: {{ .Chart.Name }}}}, template: {metadata: {labels: {app: {{ .Chart.Name }}}},
  spec: {containers: [{name: main, image: example.test/a}]}}}
`
)

// contender is a tool in the comparison.
type contender struct {
	*migration
	names []string
	// programs are the names of its processes.
	programs []string
	// list is the kind that lists its apps, and synced reports whether one of them is applied.
	list   string
	synced func(*unstructured.Unstructured) bool
	// create defines all apps, and notify does what the tool's webhook does for a commit to one of them.
	create func()
	notify func(name string)
}

// TestSoakArgoCDComparison measures both tools, one after the other, on one API server. APPS sets the number of charts.
// Latencies count from the change or its webhook. Idle figures include Temporal and Redis, but neither tool's API.
func TestSoakArgoCDComparison(t *testing.T) {
	t.Setenv("TEST_NAMESPACES", "1") // Temporal runs a worker for each.
	if !isolated(t) {
		return
	}
	cluster, startArgoCD := newClusterForArgoCD(t)
	count, err := strconv.Atoi(cmp.Or(os.Getenv("APPS"), "100"))
	cluster.must(err)
	results := map[string]map[string]float64{}
	t.Run("argocd", func(t *testing.T) {
		// Argo CD's guide to high availability gives these for 1,000 apps.
		defer startArgoCD("--status-processors=50", "--operation-processors=25")()
		results["argocd"] = newContender(cluster.subtest(t, "of-argocd"), count).asArgoCD().measure()
	})
	t.Run("fairlead", func(t *testing.T) {
		e := cluster.subtest(t, "of-fairlead")
		e.startWith(localtest.Fairlead(t))
		results["fairlead"] = newContender(e, count).asFairlead().measure()
	})
	for _, name := range slices.Sorted(maps.Keys(results["fairlead"])) {
		ours, theirs := results["fairlead"][name], results["argocd"][name]
		t.Logf("%d charts, %-22s Fairlead %8.2f  Argo CD %8.2f  ratio %.2f", count, name, ours, theirs, ours/theirs)
	}
}

func newContender(e env, count int) *contender {
	c := &contender{}
	files := map[string]string{}
	for i := range count {
		name := fmt.Sprintf("app-%03d", i)
		c.names = append(c.names, name)
		files["charts/"+name+"/Chart.yaml"] = "{apiVersion: v2, name: " + name + ", version: 1.0.0}"
		files["charts/"+name+"/values.yaml"] = "v: first"
		files["charts/"+name+"/templates/all.yaml"] = comparedTemplate
		files["addons/"+name+".yaml"] = fmt.Sprintf("{name: %s, namespace: %s, git: {path: charts/%[1]s}, prune: true}", name, e.name)
	}
	repo := gittest.New(e, files)
	c.migration = &migration{operator: operator{env: e}, repo: repo, url: repo.Serve().URL}
	return c
}

func (c *contender) asArgoCD() *contender {
	argo := c.operator
	argo.name = "argocd"
	c.programs, c.list = []string{"argocd", "redis-server"}, "ApplicationList.v1alpha1.argoproj.io"
	c.synced = func(o *unstructured.Unstructured) bool {
		return stringAt(o, "status", "operationState", "phase") == "Succeeded"
	}
	c.create = func() {
		for _, name := range c.names {
			// With this annotation, a commit makes Argo CD render only the app whose folder changed.
			const paths = "annotations: {argocd.argoproj.io/manifest-generate-paths: .}, finalizers:"
			argo.createAll(strings.Replace(c.app(name, c.name, c.folder("charts/"+name)), "finalizers:", paths, 1))
		}
	}
	c.notify = func(name string) {
		c.annotate(argo.object(application, c.name+"-"+name), "argocd.argoproj.io/refresh", "normal")
	}
	return c
}

func (c *contender) asFairlead() *contender {
	sync := &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: c.name}, Spec: addons.GitSyncSpec{Repo: c.url}}
	// Linux truncates a process name to 15 bytes.
	binary := fmt.Sprintf("%.15s", filepath.Base(localtest.Fairlead(c.T)))
	c.programs, c.list = []string{binary, "temporal"}, "AddonList.v1alpha1.rendimiento.ai"
	c.synced = func(o *unstructured.Unstructured) bool {
		return stringAt(o, "status", "phase") == string(addons.PhaseSynced)
	}
	c.create = func() { c.must(c.client.Create(c.Context(), sync)) }
	c.notify = func(name string) { c.annotate(sync, addons.AnnotationRefresh, name) }
	return c
}

func (c *contender) measure() map[string]float64 {
	synced := map[string]bool{}
	firstSync := c.timeUntil(c.list, c.create, func(o *unstructured.Unstructured) bool {
		if c.synced(o) {
			synced[o.GetName()] = true
		}
		return len(synced) == len(c.names)
	})
	c.Logf("first sync: %.1f s", firstSync)
	c.settle()
	var commits, heals []float64
	for i := range comparedSamples {
		changed, drifted := c.names[i], c.names[len(c.names)-1-i]
		c.repo.Push("Change a value", map[string]string{"charts/" + changed + "/values.yaml": "v: second"})
		commits = append(commits, c.timeUntil("ConfigMapList.v1.", func() { c.notify(changed) }, c.hasValue(changed, "second")))
		c.settle()
		settings := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: c.name, Name: drifted}}
		drift := func() { c.patch(settings, `{"data":{"v":"drift"}}`) }
		heals = append(heals, c.timeUntil("ConfigMapList.v1.", drift, c.hasValue(drifted, "first")))
		c.settle()
	}
	c.Logf("commits: %.2f; heals: %.2f", commits, heals)
	before, _ := c.usage()
	time.Sleep(comparedIdleTime)
	after, memory := c.usage()
	slices.Sort(commits)
	slices.Sort(heals)
	return map[string]float64{
		"first sync (s)": firstSync, "commit to applied (s)": commits[comparedSamples/2], "drift to healed (s)": heals[comparedSamples/2],
		"idle CPU (% of a core)": 100 * (after - before) / comparedIdleTime.Seconds(), "idle memory (MiB)": memory,
	}
}

func (c *contender) hasValue(name, value string) func(*unstructured.Unstructured) bool {
	return func(o *unstructured.Unstructured) bool {
		return o.GetNamespace() == c.name && o.GetName() == name && stringAt(o, "data", "v") == value
	}
}

// timeUntil returns the seconds from the start of an action to the first later event for which done is true.
func (c *contender) timeUntil(kind string, action func(), done func(*unstructured.Unstructured) bool) float64 {
	gvk, _ := schema.ParseKindArg(kind)
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(*gvk)
	c.must(c.client.List(c.Context(), list, client.Limit(1)))
	events, err := watchtools.NewRetryWatcherWithContext(c.Context(), list.GetResourceVersion(), &cache.ListWatch{
		WatchFuncWithContext: func(ctx context.Context, raw metav1.ListOptions) (watch.Interface, error) {
			return c.client.Watch(ctx, list, &client.ListOptions{Raw: &raw})
		},
	})
	c.must(err)
	defer events.Stop()
	started := time.Now()
	action()
	for event := range events.ResultChan() {
		if o, ok := event.Object.(*unstructured.Unstructured); ok && done(o) {
			return time.Since(started).Seconds()
		}
	}
	c.Fatalf("the watch of %s ended", kind)
	return 0
}

// settle waits until the tool uses less than a quarter of a core.
func (c *contender) settle() {
	for busy := true; busy; {
		before, _ := c.usage()
		time.Sleep(time.Second)
		after, _ := c.usage()
		busy = after-before > 0.25
	}
}

// usage returns the CPU seconds of the tool's processes and their children, and their proportional memory in MiB.
func (c *contender) usage() (cpu, memory float64) {
	var visit func(pid string, counted bool)
	visit = func(pid string, counted bool) {
		stat, _ := os.ReadFile("/proc/" + pid + "/stat") // a process that has exited counts as nothing
		name, rest, _ := strings.Cut(string(stat), ") ")
		counted = counted || slices.ContainsFunc(c.programs, func(p string) bool { return strings.HasPrefix(name, pid+" ("+p) })
		if fields := strings.Fields(rest); counted && len(fields) > 15 {
			for _, field := range fields[11:15] { // user and system time, its own and its exited children's
				ticks, _ := strconv.ParseFloat(field, 64)
				cpu += ticks / 100
			}
			rollup, _ := os.ReadFile("/proc/" + pid + "/smaps_rollup")
			_, pss, _ := strings.Cut(string(rollup), "Pss:")
			var kilobytes float64
			_, _ = fmt.Sscan(pss, &kilobytes)
			memory += kilobytes / 1024
		}
		lists, _ := filepath.Glob("/proc/" + pid + "/task/*/children")
		for _, list := range lists {
			children, _ := os.ReadFile(list)
			for child := range strings.FieldsSeq(string(children)) {
				visit(child, counted)
			}
		}
	}
	visit(strconv.Itoa(os.Getpid()), false)
	return cpu, memory
}

func (c *contender) annotate(o client.Object, key, value string) {
	c.patch(o, fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}}}`, key, value))
}

func (c *contender) patch(o client.Object, patch string) {
	c.must(c.client.Patch(c.Context(), o, client.RawPatch(types.MergePatchType, []byte(patch))))
}

func stringAt(o *unstructured.Unstructured, path ...string) string {
	value, _, _ := unstructured.NestedString(o.Object, path...)
	return value
}
