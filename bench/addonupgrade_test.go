package bench

import (
	"fmt"
	"slices"
	"testing"
	"time"

	historypb "go.temporal.io/api/history/v1"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// upgradedCharts is small, so that the counts do not depend on the machine's speed. If an upgrade waits behind many others,
// its cached sets expire, and its health is polled meanwhile.
const upgradedCharts = 10

// costs holds the mean counts for one add-on, by the name of the metric.
type costs map[string]float64

// upgradeLimits has what one upgrade may cost. Lower a limit when a change saves some of it. The counts of requests, tasks
// and events depend a little on timing, so their limits leave a margin.
var upgradeLimits = map[string]costs{
	"progressing": {"requests": 46, "status-writes": 2.2, "previews": 1.1, "activities": 2.2, "workflow-tasks": 11, "events": 59},
	"healthy":     {"requests": 38, "status-writes": 2.2, "previews": 1.1, "activities": 2.2, "workflow-tasks": 7.5, "events": 42},
}

// BenchmarkAddonUpgrade counts what it costs to upgrade a chart in git. One commit changes a value of all charts, each of
// four objects. The add-ons are first still waiting for their pods, and then healthy. Each preview renders the chart.
//
// It fails if a count exceeds its limit. It logs the requests by verb and resource, and the activities by type.
func BenchmarkAddonUpgrade(b *testing.B) {
	for b.Loop() {
		for situation, counts := range checkUpgradeCosts(b) {
			for name, count := range counts {
				b.ReportMetric(count, situation+"-"+name)
			}
		}

		b.ReportMetric(0, "ns/op") // would include the set-up
	}
}

// checkUpgradeCosts upgrades the charts in each situation, and returns the costs. It fails if one exceeds its limit.
func checkUpgradeCosts(tb testing.TB) map[string]costs {
	f := newUpgradeFleet(tb, upgradedCharts)
	all := map[string]costs{"progressing": f.upgrade("second")}

	f.becomeHealthy()
	all["healthy"] = f.upgrade("third")

	for situation, limits := range upgradeLimits {
		for name, limit := range limits {
			if got := all[situation][name]; got == 0 || got > limit {
				tb.Errorf("%s: an upgrade costs %.1f %s, want more than 0 and at most %.1f", situation, got, name, limit)
			}
		}
	}

	return all
}

// upgradeFleet is a fleet whose add-ons a GitSync defines.
type upgradeFleet struct {
	*addonFleet

	git  *testutil.GitRepo
	sync *addons.GitSync
}

// newUpgradeFleet returns once n charts are installed.
func newUpgradeFleet(tb testing.TB, n int) *upgradeFleet {
	f := &upgradeFleet{addonFleet: newWorld(tb).newAddonFleet(nil)}
	files := map[string]string{}

	for i := range n {
		name := numbered("upgrade", i)
		files["addons/"+name+".yaml"] = fmt.Sprintf("{name: %s, namespace: %s, git: {path: %[1]s}, prune: true}", name, f.namespace)
		files[name+"/Chart.yaml"] = "{apiVersion: v2, name: " + name + ", version: 1.0.0}"
		files[name+"/values.yaml"] = "value: first"
		files[name+"/templates/all.yaml"] = upgradedTemplate

		f.objects = append(f.objects, &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: name}})
	}

	f.git = testutil.NewGitRepo(tb, files)
	f.sync = f.createGitSync(f.git.Serve().URL)
	f.awaitCommit(f.git.Git("rev-parse", "HEAD"))

	return f
}

// upgrade changes a value of every chart, and returns the costs.
func (f *upgradeFleet) upgrade(value string) costs {
	files := map[string]string{}
	marks := map[string]mark{}

	for _, a := range f.objects {
		files[a.Name+"/values.yaml"] = "value: " + value
		f.addMarks(marks, wire.AddonID(addonRef(a)))
	}

	before := f.requestCounts()
	commit := f.git.Push("Change every chart", files)

	refresh := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, addons.AnnotationRefresh, commit)
	f.must("request a refresh", f.client.Patch(f.ctx, f.sync, client.RawPatch(types.MergePatchType, refresh)))
	f.awaitCommit(commit)

	requests := f.requestCounts().breakdown(before)
	delete(requests, "LIST:addons") // nearly all are those of awaitCommit

	total := costs{"status-writes": float64(requests["PUT:addons/status"])}
	for _, n := range requests {
		total["requests"] += float64(n)
	}

	activities := map[string]int{}

	for id, m := range marks {
		events, err := historySince(f.ctx, f.temporal, id, m)
		f.must("read the history of a workflow", err)
		total.addHistory(events, activities)
	}

	f.tb.Log(requests, activities)

	total["previews"] = float64(activities[wire.ActivityAddonPreview])

	for name := range total {
		total[name] /= float64(len(f.objects))
	}

	return total
}

// addMarks records the current end of a workflow's history, and of those of its running children.
func (f *upgradeFleet) addMarks(marks map[string]mark, id string) {
	d, err := describe(f.ctx, f.temporal, id)
	f.must("describe a workflow", err)

	info := d.GetWorkflowExecutionInfo()
	marks[id] = mark{run: info.GetExecution().GetRunId(), events: info.GetHistoryLength()}

	for _, child := range d.GetPendingChildren() {
		f.addMarks(marks, child.GetWorkflowId())
	}
}

// awaitCommit waits until every add-on has applied a commit, and nothing else happens.
func (f *upgradeFleet) awaitCommit(commit string) {
	f.awaitAll("has applied the commit", func(a *addons.Addon) bool {
		return a.Status.Phase == addons.PhaseSynced && a.Status.Revision == commit
	})
}

// becomeHealthy makes the pod of every add-on ready.
func (f *upgradeFleet) becomeHealthy() {
	ready := client.RawPatch(types.MergePatchType, []byte(`{"status":{"observedGeneration":1,"replicas":1,"updatedReplicas":1,"readyReplicas":1,
		"availableReplicas":1,"conditions":[{"type":"Available","status":"True"},{"type":"Progressing","status":"True","reason":"NewReplicaSetAvailable"}]}}`))

	for _, a := range f.objects {
		d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: a.Name}}
		f.must("make a pod ready", f.client.Status().Patch(f.ctx, d, ready))
	}

	f.awaitAll("is healthy", func(a *addons.Addon) bool { return a.Status.Health.Status == addons.HealthHealthy })

	// Each operation ends with a second check, a few seconds later.
	eventually.Within(f.tb, "the operations have ended", bulkWaitTimeout, func() bool {
		return !slices.ContainsFunc(f.objects, func(a *addons.Addon) bool {
			d, err := describe(f.ctx, f.temporal, wire.AddonID(addonRef(a)))
			return err != nil || len(d.GetPendingChildren()) > 0
		})
	})

	f.awaitIdle()
}

// awaitAll waits until done is true for every add-on, and the API server is idle. It updates f.objects.
func (f *upgradeFleet) awaitAll(what string, done func(*addons.Addon) bool) {
	eventually.Within(f.tb, "every add-on "+what, bulkWaitTimeout, func() bool {
		time.Sleep(time.Second) // each list takes CPU time from the syncs
		return f.isTrueForAll(done)
	})

	f.awaitIdle()
}

func (f *upgradeFleet) isTrueForAll(done func(*addons.Addon) bool) bool {
	var list addons.AddonList

	f.must("list the Addons", f.client.List(f.ctx, &list))

	for _, a := range f.objects {
		i := slices.IndexFunc(list.Items, func(listed addons.Addon) bool { return listed.Name == a.Name })
		if i < 0 || !done(&list.Items[i]) {
			return false
		}

		*a = list.Items[i]
	}

	return true
}

// addHistory adds the counts of a history, and counts its activities by type.
func (c costs) addHistory(events []*historypb.HistoryEvent, activities map[string]int) {
	c["events"] += float64(len(events))

	for _, e := range events {
		if name := activityOf(e); name != "" {
			activities[name]++
		}

		switch {
		case e.GetActivityTaskScheduledEventAttributes() != nil:
			c["activities"]++
		case e.GetWorkflowTaskStartedEventAttributes() != nil:
			c["workflow-tasks"]++
		}
	}
}

const upgradedTemplate = `
{apiVersion: v1, kind: ConfigMap, metadata: {name: {{ .Chart.Name }}}, data: {value: {{ .Values.value }}}}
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
