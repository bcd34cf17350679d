package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/health"
	"example.com/fairlead/internal/addons/workload"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

const (
	defaultAccount = "{apiVersion: v1, kind: ServiceAccount, metadata: {name: default}}"
	webPods        = "selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: none}]}}"
)

func controlledBy(o health.Owned) string {
	return fmt.Sprintf("ownerReferences: [{apiVersion: %s/v1, kind: %s, name: %s, uid: %q, controller: true}]", o.Group, o.Kind, o.Name, o.UID)
}

func (w *healthWorld) createWorkload(kind, name string) health.Owned {
	return w.createYAML(fmt.Sprintf("{apiVersion: apps/v1, kind: %s, metadata: {name: %s}, spec: {%s}}", kind, name, webPods))
}

func (w *healthWorld) createReplicaSet(of health.Owned, hash string, revision int) health.Owned {
	return w.createYAML(fmt.Sprintf(`{apiVersion: apps/v1, kind: ReplicaSet, spec: {%s},
  metadata: {name: %s-%s, labels: {app: web}, annotations: {deployment.kubernetes.io/revision: "%d"}, %s}}`, webPods, of.Name, hash, revision, controlledBy(of)))
}

func (w *healthWorld) createPod(name string, of health.Owned, hash, status string) {
	label := "controller-revision-hash"
	if of.Kind == "ReplicaSet" {
		label = "pod-template-hash"
	}

	w.createYAML(fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: %s, labels: {app: web, %s: %s}, %s},
  spec: {containers: [{name: main, image: none, envFrom: [{configMapRef: {name: settings}}]}]}, status: {%s}}`, name, label, hash, controlledBy(of), status))
}

// withoutRevisions returns a client that may read workloads and pods, but neither ReplicaSets nor ControllerRevisions.
func (w *healthWorld) withoutRevisions() client.Client {
	w.createYAML(`{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: team},
  rules: [{apiGroups: ["", apps], resources: [pods, deployments, daemonsets], verbs: [get, list]}]}`)
	w.createYAML(`{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: team},
  roleRef: {kind: Role, name: team}, subjects: [{kind: User, name: team}]}`)

	team := w.client(func(c *rest.Config) { c.Impersonate.UserName = "team" })
	eventually.Until(w.t, "the Role applies", func() bool {
		return team.List(w.t.Context(), &corev1.PodList{}, client.InNamespace(w.namespace)) == nil
	})

	return team
}

// expectPods compares the names of a workload's starting pods, and of those that have its newest revision.
func (w *healthWorld) expectPods(reader client.Reader, o health.Owned, all, current string) {
	w.t.Helper()

	live, pods, err := workload.Read(w.t.Context(), reader, o.Kind, o.Namespace, o.Name)
	w.must(err)

	census := workload.Count(live, pods, live.GetCreationTimestamp().Time)
	got := []string{strings.Join(census.All[workload.Starting], " "), strings.Join(census.Current[workload.Starting], " ")}

	if diff := cmp.Diff([]string{all, current}, got); diff != "" {
		w.t.Errorf("all and current pods (-want +got):\n%s", diff)
	}
}

func TestDeploymentOwnsThePodsOfItsReplicaSets(t *testing.T) {
	t.Parallel()

	w := newHealthWorld(t)
	w.createYAML(defaultAccount)

	deploy := w.createYAML(web + `status: {conditions: [{type: Progressing, status: "True", message: ReplicaSet "web-b" is progressing.}]}`)
	w.createPod("updated", w.createReplicaSet(deploy, "b", 10), "b", "")
	w.createPod("replaced", w.createReplicaSet(deploy, "a", 9), "a", "")
	w.createPod("sibling", w.createReplicaSet(w.createWorkload("Deployment", "web-api"), "c", 11), "c", "")

	// The agents fill the first page of the list.
	agent := w.createWorkload("DaemonSet", "agent")
	for i := range 100 {
		w.createPod(fmt.Sprint("agent-", i), agent, "d", "")
	}

	w.expectPods(w, deploy, "replaced updated", "updated")
	w.expectPods(w.withoutRevisions(), deploy, "replaced updated", "updated")
}

func TestDaemonSetsNewestRevisionNeedNotHaveAPod(t *testing.T) {
	t.Parallel()

	w := newHealthWorld(t)
	w.createYAML(defaultAccount)

	agent := w.createWorkload("DaemonSet", "agent")
	other := w.createWorkload("DaemonSet", "other")
	record := func(of health.Owned, hash string, revision int) {
		w.createYAML(fmt.Sprintf(`{apiVersion: apps/v1, kind: ControllerRevision, revision: %d, data: {},
  metadata: {name: %s, labels: {app: web, controller-revision-hash: %[2]s}, %s}}`, revision, hash, controlledBy(of)))
	}

	record(agent, "b", 1)
	record(other, "c", 3)
	w.createPod("own", agent, "b", "")
	w.createPod("foreign", other, "c", "")
	w.expectPods(w, agent, "own", "own")
	w.expectPods(w.withoutRevisions(), agent, "own", "own")

	record(agent, "a", 2)
	w.expectPods(w, agent, "own", "")
}

func TestOnlyAnOwnPodThatReadsAnInputHasRunIt(t *testing.T) {
	t.Parallel()

	w := newHealthWorld(t)
	w.createYAML(defaultAccount)
	w.createYAML(settings)
	w.createYAML("{apiVersion: v1, kind: ConfigMap, metadata: {name: added}}")

	deploy := w.createYAML(web)
	old := w.createReplicaSet(deploy, "a", 1)
	w.createReplicaSet(deploy, "b", 2)

	expect := func(after, input string, want bool) {
		in := addons.WorkloadInput{Namespace: w.namespace, Workload: "Deployment/web", Input: input}
		if got := workload.HasRun(t.Context(), w, in, time.Now()); got != want {
			t.Errorf("after %s: HasRun(%s) = %t, want %t", after, input, got, want)
		}
	}

	w.createPod("foreign", w.createWorkload("DaemonSet", "agent"), "c", isReady)
	expect("a foreign pod", "ConfigMap/settings", false)

	w.createPod("stopped", old, "a", "phase: Succeeded")
	expect("a pod that its node has stopped", "ConfigMap/settings", false)

	w.createPod("stale", old, "a", isReady)
	expect("a stale pod", "ConfigMap/settings", true)
	expect("a stale pod", "ConfigMap/added", false)
}

func TestMessageExplainsThePodsOfAJob(t *testing.T) {
	t.Parallel()

	w := newHealthWorld(t)
	w.createYAML(defaultAccount)

	spec := strings.Replace(webPods, "containers:", "restartPolicy: Never, containers:", 1)
	job := w.createYAML("{apiVersion: batch/v1, kind: Job, metadata: {name: load}, spec: {manualSelector: true, " + spec + "}}")
	w.createPod("foreign", w.createWorkload("DaemonSet", "agent"), "a", `conditions: [{type: PodScheduled, status: "False"}]`)
	w.createPod("own", job, "a", "containerStatuses: [{name: main, state: {waiting: {reason: ErrImagePull}}}]")

	if got, want := w.check(job).Message, "Job "+w.namespace+"/load: has not started; container main waits: ErrImagePull"; got != want {
		t.Errorf("message = %q, want %q", got, want)
	}
}
