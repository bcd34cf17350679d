//go:build soak

package addons_test

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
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

	"example.com/fairlead/internal/pkg/testutil"
)

var (
	// comparedSamples is the number of apps whose median gives a latency.
	comparedSamples = testutil.PickSize(1, 9)
	// In a long run, comparedIdleTime covers one of Fairlead's sweeps of every add-on, and on average two of Argo CD's
	// comparisons of every app.
	comparedIdleTime = testutil.PickSize(2*time.Second, 5*time.Minute)
	// comparedTimeout ends a measurement whose change never arrives.
	comparedTimeout = testutil.PickSize(timeout, time.Hour)
)

// maxFailureSeconds is how soon each failure must show in Fairlead's status.
const maxFailureSeconds = 5

// The figures of the comparison.
const (
	firstSync  = "first sync (s)"
	upgradeAll = "upgrade of all (s)"
	oneCommit  = "commit to applied (s)"
	oneHeal    = "drift to healed (s)"
	idleCPU    = "idle CPU (% of a core)"
	idleMemory = "idle memory (MiB)"
	// The first idle period of a long run includes the deadline of Fairlead's operations. These are of a second one.
	laterCPU    = "idle CPU, later (%)"
	laterMemory = "idle memory, later"
	// The figures above are measured while the apps are Progressing, and those below once they are healthy.
	healthyCPU    = "idle CPU, healthy (%)"
	healthyMemory = "idle memory, healthy"
)

// TestSoakArgoCDComparisonTimed logs the figures of both tools, and fails only if a change does not arrive, a failure shows late
// or a component exits. The default size only checks the harness; a long run measures 100 charts in both setups.
//
// APPS sets the number of charts, RUNS the number of runs whose median counts, and SETUP selects one setup.
// HEALTHY_ONLY=1 measures only the healthy apps, which takes under half of the time. Every installation has a cluster of its own.
// They take turns at the changes, and are then idle at the same time.
//
// Fairlead goes first at each change. With SETUP=defaults, each tool runs its components and its API with their default
// settings. SETUP=tuned gives Argo CD its guide's settings for 1,000 apps, 500 requests a second, and
// manifest-generate-paths. Neither tool then runs its API, and Fairlead uses the Temporal server of its release
// archive.
func TestSoakArgoCDComparisonTimed(t *testing.T) {
	if !isolated(t) {
		return
	}

	// make soak raises GOGC to save time. Both tools would inherit it instead of using their own defaults.
	t.Setenv("GOGC", "")

	count := numberInEnv(t, "APPS", testutil.PickSize("3", "100"))
	runs := numberInEnv(t, "RUNS", "1")
	setups := testutil.PickSize([]setup{defaults}, []setup{tuned, defaults})

	if one := setup(os.Getenv("SETUP")); one != "" {
		if one != tuned && one != defaults {
			t.Fatalf("SETUP is %q, want %s or %s", one, tuned, defaults)
		}
		setups = []setup{one}
	}

	healthyOnly := os.Getenv("HEALTHY_ONLY") != ""
	figures := []string{firstSync, upgradeAll, oneCommit, oneHeal, idleCPU, idleMemory, laterCPU, healthyCPU}
	measure := func(c *contender) *contender { return c.install().measureChanges() }

	if healthyOnly {
		figures = []string{healthyCPU}
		measure = (*contender).install
	}

	ours, theirs := map[setup][]*contender{}, map[setup][]*contender{}
	for range runs {
		for _, s := range setups {
			ours[s] = append(ours[s], measure(startFairlead(t, s, count)))
		}
		for _, s := range setups {
			theirs[s] = append(theirs[s], measure(startArgoCD(t, s, count)))
		}
	}
	var all []*contender
	for _, s := range setups {
		all = slices.Concat(all, ours[s], theirs[s])
	}

	if !healthyOnly {
		measureIdle(all, idleCPU, idleMemory)
		measureIdle(all, laterCPU, laterMemory)
	}

	for _, c := range all {
		c.becomeHealthy()
	}

	measureIdle(all, healthyCPU, healthyMemory)

	for _, s := range setups {
		for _, c := range ours[s] {
			c.checkFailuresShow()
		}

		for _, figure := range figures {
			a := medianOf(ours[s], figure)
			b := medianOf(theirs[s], figure)
			t.Logf("%d charts, %-8s %-22s Fairlead %7.2f  Argo CD %7.2f  ratio %.2f", count, s, figure, a, b, a/b)
		}
	}
}

// becomeHealthy makes the pod of every app ready.
func (c *contender) becomeHealthy() {
	c.timeUntil(c.list, func() {
		for _, name := range c.names {
			c.setPods(name, 1, 1)
		}
	}, c.forAll(func(o *unstructured.Unstructured) bool { return healthOf(o) == "Healthy" }))
	c.settle()
}

// checkFailuresShow takes healthy add-ons down, one at a time.
func (c *contender) checkFailuresShow() {
	var seconds []float64

	for _, name := range c.names[:comparedSamples] {
		degraded := func(o *unstructured.Unstructured) bool { return o.GetName() == name && healthOf(o) == "Degraded" }
		seconds = append(seconds, c.timeUntil(c.list, func() { c.setPods(name, 1, 0) }, degraded))
		c.settle()
	}

	c.Logf("%s: failures showed after %.2f s", c.title, seconds)

	if slowest := slices.Max(seconds); slowest > maxFailureSeconds {
		c.Errorf("%s: a failure showed after %.2f s, want at most %d", c.title, slowest, maxFailureSeconds)
	}
}

// healthOf returns the health of an Addon or an Application.
func healthOf(o *unstructured.Unstructured) string { return stringAt(o, "status", "health", "status") }

func numberInEnv(t *testing.T, name, otherwise string) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv(name), otherwise))
	env{T: t}.must(err)
	return n
}

func medianOf(runs []*contender, figure string) float64 {
	var values []float64
	for _, c := range runs {
		values = append(values, c.results[figure])
	}
	return median(values)
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// install measures the first sync of the charts.
func (c *contender) install() *contender {
	c.settle()
	c.results[firstSync] = c.timeUntil(c.list, c.create, c.forAll(c.synced))
	c.settle()

	return c
}

// measureChanges changes the installed charts. Latencies count from the change or its webhook.
func (c *contender) measureChanges() *contender {
	upgrade := map[string]string{}
	for _, name := range c.names {
		upgrade["charts/"+name+"/values.yaml"] = "v: second"
	}
	c.repo.Push("Change every chart", upgrade)
	upgraded := func(o *unstructured.Unstructured) bool { return c.hasValue(o.GetName(), "second")(o) }
	c.results[upgradeAll] = c.timeUntil("ConfigMapList.v1.", func() { c.notify(c.names...) }, c.forAll(upgraded))
	c.settle()

	var commits, heals []float64
	for i := range comparedSamples {
		changed, drifted := c.names[i], c.names[len(c.names)-1-i]
		c.repo.Push("Change a value", map[string]string{"charts/" + changed + "/values.yaml": "v: third"})
		commits = append(commits, c.timeUntil("ConfigMapList.v1.", func() { c.notify(changed) }, c.hasValue(changed, "third")))
		c.settle()
		settings := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: c.name, Name: drifted}}
		drift := func() { c.patch(settings, `{"data":{"v":"drift"}}`) }
		heals = append(heals, c.timeUntil("ConfigMapList.v1.", drift, c.hasValue(drifted, "second")))
		c.settle()
	}
	c.results[oneCommit] = median(commits)
	c.results[oneHeal] = median(heals)
	c.Logf("%s: first sync %.1f s; upgrade %.1f s; commits %.2f; heals %.2f", c.title, c.results[firstSync], c.results[upgradeAll], commits, heals)
	return c
}

// measureIdle records the CPU that each contender uses in a period without changes, and its memory at the end, as the
// given figures.
func measureIdle(all []*contender, cpuFigure, memoryFigure string) {
	before := map[*contender]map[string]usage{}
	for _, c := range all {
		before[c] = c.usage()
	}
	time.Sleep(comparedIdleTime)
	for _, c := range all {
		var parts []string
		for name, after := range c.usage() {
			cpu := 100 * (after.cpu - before[c][name].cpu) / comparedIdleTime.Seconds()
			c.results[cpuFigure] += cpu
			c.results[memoryFigure] += after.memory
			parts = append(parts, fmt.Sprintf("%s %.2f %%, %.0f MiB;", name, cpu, after.memory))
		}
		c.Logf("%s, %s: %s", c.title, cpuFigure, slices.Sorted(slices.Values(parts)))
	}
}

// forAll returns a condition that is met once ok has been true for an object of each app.
func (c *contender) forAll(ok func(*unstructured.Unstructured) bool) func(*unstructured.Unstructured) bool {
	seen := map[string]bool{}
	return func(o *unstructured.Unstructured) bool {
		if ok(o) {
			seen[o.GetName()] = true
		}
		return len(seen) == len(c.names)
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

	limited, cancel := context.WithTimeout(c.Context(), comparedTimeout)
	defer cancel()

	events, err := watchtools.NewRetryWatcherWithContext(limited, list.GetResourceVersion(), &cache.ListWatch{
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
	c.Fatalf("%s: the watch of %s ended after %s without the change", c.title, kind, time.Since(started))
	return 0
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
