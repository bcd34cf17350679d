//go:build soak

package addons_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// These tests run Kubernetes' own workload controllers and scheduler. Only the kubelets are stand-ins.

const podStart = 12 * time.Second

var nodeNames = []string{"a", "b", "c"}

func TestSoakPodsMoveQuietlyAndFailLoudlyTimed(t *testing.T) {
	parallelUnlessLong(t)

	s := newStage(t, localtest.Fairlead(t), "24h")
	s.runPods()
	notified := s.receiveNotifications()
	p := &pipeline{T: t, repo: t.TempDir(), staging: s}
	s.run("git", "init", "-b", "main", p.repo)

	kinds := map[string]string{"ci": "StatefulSet", "cni": "DaemonSet", "logs": "StatefulSet"}
	for i := range testutil.PickSize(3, 13) {
		kinds[fmt.Sprint("app-", i)] = []string{"Deployment", "Deployment", "StatefulSet"}[i%3]
	}

	for name, kind := range kinds {
		p.write("staging/"+name+".yaml", "{name: %s, namespace: default, git: {path: %[1]s}, remediation: {rollback: %t, timeout: 25s}}", name, name != "logs")
		p.writeWorkload(kind, name, "", "v1", "a")
	}

	p.commit()
	s.must(s.client.Create(t.Context(), &addons.GitSync{
		ObjectMeta: metav1.ObjectMeta{Name: "main"}, Spec: addons.GitSyncSpec{Repo: p.repo, Path: "staging", Interval: &metav1.Duration{Duration: 3 * time.Second}},
	}))

	soakStarts := func() string {
		since := map[string]*metav1.Time{}
		for name := range kinds {
			since[name] = s.awaitAddon(name, "confirmed healthy", isConfirmedHealthy).Status.CurrentRelease().HealthySince
		}

		return fmt.Sprint(since)
	}
	before := soakStarts()

	for _, node := range nodeNames {
		s.run("kubectl", "drain", node, "--ignore-daemonsets")
		time.Sleep(podStart)
		s.run("kubectl", "uncordon", node)
	}

	if after := soakStarts(); after != before || len(notified) > 0 {
		t.Fatalf("the drains sent %d notifications, and moved the soaks from\n%s to\n%s\nwant neither", len(notified), before, after)
	}

	// The DaemonSet's three pods take longer than its timeout.
	p.writeWorkload("DaemonSet", "cni", "", "v2", "a")
	p.writeWorkload("StatefulSet", "ci", "", "missing", "a")
	p.writeWorkload("StatefulSet", "logs", "", "missing", "a")
	p.commit()

	eventually.Within(t, "the outage notifies", 90*time.Second, func() bool { return len(notified) > 0 && <-notified == "addon-unhealthy" })
	s.awaitAddon("logs", "Degraded", func(st *addons.AddonStatus) bool { return st.Health.Status == addons.HealthDegraded })
	s.contains(s.fairlead("addon", "list", "--health", "degraded"), "failing pods: logs-0")

	const remedy = "kubectl -n default delete pod ci-0"

	s.awaitAddon("ci", "down after its rollback", func(st *addons.AddonStatus) bool {
		return st.Rollback != nil && strings.Contains(st.Health.Message, remedy)
	})
	p.writeWorkload("StatefulSet", "ci", "", "v2", "a")
	p.commit()
	s.awaitAddon("ci", "the fix waits for the stale pod", func(st *addons.AddonStatus) bool { return st.Rollback == nil && strings.Contains(st.Message, remedy) })
	t.Log(s.fairlead("addon", "list", "--health", "degraded"))
	s.run("kubectl", strings.Fields(remedy)[1:]...)

	for _, name := range []string{"ci", "cni"} {
		s.awaitAddon(name, "upgraded", func(st *addons.AddonStatus) bool { return st.Ready() && st.CurrentRelease().Description == "upgrade" })
	}
}

func TestSoakPodsMustRunAChange(t *testing.T) {
	parallelUnlessLong(t)

	const (
		soak    = 10 * time.Second
		cronJob = `{apiVersion: batch/v1, kind: CronJob, metadata: {name: cron}, spec: {schedule: "* * * * *", suspend: true,
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: "cron:%s"}]}}}}}}`
	)

	p := newPipeline(t, soak, 3*time.Second, "24h")
	p.staging.runPods()

	idle := map[string]string{"costs": "Deployment", "zero": "Deployment", "manual": "StatefulSet", "cron": "CronJob"}
	names := []string{"costs", "zero", "manual", "cron", "rolls"}
	push := func(value string) {
		p.writeWorkload("Deployment", "costs", "", "v1", value)
		p.writeWorkload("Deployment", "zero", "replicas: 0,", value, "a")
		p.writeWorkload("StatefulSet", "manual", "updateStrategy: {type: OnDelete},", value, "a")
		p.writeWorkload("Deployment", "rolls", "", value, value)
		p.write("cron/all.yaml", cronJob, value)
		p.commit()
	}
	awaitRelease := func(name string, number int) {
		p.production.awaitAddon(name, fmt.Sprint("release ", number), func(s *addons.AddonStatus) bool { return len(s.Releases) == number })
	}

	for _, name := range names {
		for _, cluster := range []string{"staging", "production"} {
			p.write(cluster+"/"+name+".yaml", `{name: %s, namespace: default, git: {path: %[1]s},
  ignoreDifferences: [{group: "*", kind: "*", name: "*", jsonPointers: [/spec/replicas, /spec/suspend]}]}`, name)
		}
	}

	push("v1")

	for _, name := range names {
		awaitRelease(name, 1)
	}

	p.production.run("kubectl", "patch", "gitsync/main", "--type=merge", `--patch={"spec":{"approveUntested":true}}`)
	push("v2")
	awaitRelease("rolls", 2)

	for name, kind := range idle {
		s := p.production.awaitAddon(name, "decided", func(s *addons.AddonStatus) bool {
			return len(s.Releases) > 1 || s.Hold != nil && s.Hold.Cause == addons.HoldUntested
		}).Status
		if s.Hold == nil {
			t.Fatalf("%s arrived although no pod ran it, want the hold Untested", name)
		}

		p.staging.contains(s.Hold.Message, "no pod of "+kind+"/"+name+" has run it")
		t.Log(s.Hold.Message)
	}

	p.staging.contains(p.staging.fairlead("addon", "objects", "costs"), "no pod has started since ConfigMap/costs changed")

	started := time.Now()

	for _, command := range []string{"rollout restart deploy/costs", "scale deploy/zero --replicas=1", "delete pod manual-0", `patch cronjob/cron -p {"spec":{"suspend":false}}`} {
		p.staging.run("kubectl", strings.Fields("-n default "+command)...)
	}

	for _, name := range names {
		awaitRelease(name, 2)

		if waited := time.Since(started); waited < podStart+soak {
			t.Errorf("%s arrived %s after its pod was requested, want at least %s", name, waited, podStart+soak)
		}
	}
}

// writeWorkload writes a folder with a workload, and the ConfigMap that it reads at its start.
func (p *pipeline) writeWorkload(kind, name, spec, tag, mode string) {
	p.write(name+"/all.yaml", `---
{apiVersion: v1, kind: ConfigMap, metadata: {name: %[2]s}, data: {MODE: %[5]s}}
---
{apiVersion: apps/v1, kind: %[1]s, metadata: {name: %[2]s}, spec: {%[3]s selector: {matchLabels: {app: %[2]s}},
  template: {metadata: {labels: {app: %[2]s}}, spec: {containers: [{name: main, image: "app:%[4]s", envFrom: [{configMapRef: {name: %[2]s}}]}]}}}}
`, kind, name, spec, tag, mode)
}

// runPods replaces the stage's simulated statuses with real controllers and three nodes.
func (s *stage) runPods() {
	s.stopSimulating()
	s.must(s.plane.StartControllers("deployment", "replicaset", "statefulset", "daemonset", "job", "cronjob", "serviceaccount"))
	s.must(s.plane.StartScheduler())

	for _, name := range nodeNames {
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: corev1.NodeStatus{Capacity: corev1.ResourceList{"pods": resource.MustParse("200")}}}
		s.must(s.client.Create(s.Context(), node))
		s.must(s.client.Patch(s.Context(), node, mergePatch(`{"spec":{"taints":null}}`)))
	}

	var kubelets sync.WaitGroup

	kubelets.Go(func() { wait.UntilWithContext(s.Context(), s.syncPods, time.Second) })
	s.Cleanup(kubelets.Wait)
}

// syncPods starts each scheduled pod after podStart, unless its tag is "missing". After an error, the next call tries again.
func (s *stage) syncPods(ctx context.Context) {
	var all corev1.PodList

	_ = s.client.List(ctx, &all)

	for _, pod := range all.Items {
		setStatus := func(phase, ready, state string) {
			_ = s.client.Status().Patch(ctx, &pod, mergePatch(`{"status":{"phase":%q,"startTime":%q,"conditions":[{"type":"Ready","status":%q,"lastTransitionTime":%[2]q}],
				"containerStatuses":[{"name":"main","state":%[4]s}]}}`, phase, time.Now().Format(time.RFC3339), ready, state))
		}

		switch {
		case pod.DeletionTimestamp != nil:
			_ = s.client.Delete(ctx, &pod, client.GracePeriodSeconds(0), client.Preconditions{UID: &pod.UID})
		case pod.Spec.NodeName == "", pod.Status.StartTime != nil:
		case strings.HasSuffix(pod.Spec.Containers[0].Image, ":missing"):
			setStatus("Pending", "False", `{"waiting":{"reason":"ImagePullBackOff"}}`)
		case time.Since(pod.CreationTimestamp.Time) < podStart:
		case pod.Spec.RestartPolicy == corev1.RestartPolicyNever:
			setStatus("Succeeded", "False", `{"terminated":{"exitCode":0}}`)
		default:
			setStatus("Running", "True", `{"running":{}}`)
		}
	}
}
