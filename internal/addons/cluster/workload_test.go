package cluster_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/workload"
)

const (
	noImage = "containerStatuses: [{state: {waiting: {reason: ImagePullBackOff}}}]"
	isReady = `conditions: [{type: Ready, status: "True"}]`
	// restarted has crashed twice, and runs again since 55 s after noon.
	restarted = isReady + `
containerStatuses: [{ready: true, restartCount: 2, state: {running: {startedAt: "2026-01-05T12:00:55Z"}}, lastState: {terminated: {exitCode: 1}}}]`
)

var noon = time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)

func decode[T any](t *testing.T, text string) (out T) {
	t.Helper()

	if err := yaml.Unmarshal([]byte(text), &out); err != nil {
		t.Fatal(err)
	}

	return out
}

// podAtNoon returns a pod that was created at noon.
func podAtNoon(t *testing.T, revision, status string) corev1.Pod {
	return corev1.Pod{Status: decode[corev1.PodStatus](t, status), ObjectMeta: metav1.ObjectMeta{
		Namespace: "ci", Name: "ci-0", CreationTimestamp: metav1.NewTime(noon), Labels: map[string]string{"controller-revision-hash": revision},
	}}
}

func TestEachCauseHasItsGracePeriod(t *testing.T) {
	for status, want := range map[string][4]workload.State{
		"phase: Pending": {workload.Starting, workload.Starting, workload.Starting, workload.Failing},
		"phase: Failed":  {workload.Gone, workload.Gone, workload.Gone, workload.Gone},
		restarted:        {workload.Serving, workload.Failing, workload.Serving, workload.Serving},
		noImage:          {workload.Starting, workload.Failing, workload.Failing, workload.Failing},
		`conditions: [{type: PodScheduled, status: "False"}]`:                                      {workload.Starting, workload.Starting, workload.Failing, workload.Failing},
		`conditions: [{type: Ready, status: "False", lastTransitionTime: "2026-01-05T12:00:08Z"}]`: {workload.Starting, workload.Lost, workload.Lost, workload.Failing},
		"containerStatuses: [{restartCount: 1, state: {terminated: {exitCode: 1}}}]":               {workload.Starting, workload.Starting, workload.Starting, workload.Failing},
		"initContainerStatuses: [{restartCount: 2, state: {terminated: {exitCode: 1}}}]":           {workload.Starting, workload.Failing, workload.Failing, workload.Failing},
	} {
		var got [4]workload.State

		for i, age := range []time.Duration{10 * time.Second, time.Minute, 4 * time.Minute, 6 * time.Minute} {
			got[i] = workload.StateOf(new(podAtNoon(t, "", status)), noon.Add(age))
		}

		if got != want {
			t.Errorf("%s: states = %v, want %v", status, got, want)
		}
	}
}

func TestOnlyCurrentPodsAreProgressAndOnlyStaleOnesBlock(t *testing.T) {
	live := decode[unstructured.Unstructured](t, "{apiVersion: apps/v1, kind: StatefulSet}")

	for name, c := range map[string]struct {
		pods              []corev1.Pod
		advances, blocked bool
	}{
		"a new pod starts":       {[]corev1.Pod{podAtNoon(t, "new", "")}, true, false},
		"a new pod fails":        {[]corev1.Pod{podAtNoon(t, "new", noImage)}, false, false},
		"new pods are evicted":   {[]corev1.Pod{podAtNoon(t, "new", ""), podAtNoon(t, "new", "phase: Failed")}, false, false},
		"a node has stopped one": {[]corev1.Pod{podAtNoon(t, "new", isReady), podAtNoon(t, "new", "phase: Failed")}, true, false},
		"a stale pod starts":     {[]corev1.Pod{podAtNoon(t, "old", "")}, false, false},
		"a stale pod fails":      {[]corev1.Pod{podAtNoon(t, "old", noImage)}, false, true},
	} {
		got := workload.Count(&live, workload.Pods{Items: c.pods, Revision: "new"}, noon.Add(time.Minute))
		if got.Progress.Equal(noon) != c.advances || strings.Contains(got.Blocked, "kubectl -n ci delete pod ci-0") != c.blocked {
			t.Errorf("%s: census = %+v, want advances=%t blocked=%t", name, got, c.advances, c.blocked)
		}
	}
}

func TestInputsAreWhatAPodReadsOnlyAtItsStart(t *testing.T) {
	texts := []string{`{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {template: {spec: {
  volumes: [{name: a, configMap: {name: file}}, {name: b, configMap: {name: folder}}],
  containers: [{envFrom: [{configMapRef: {name: all}}, {secretRef: {name: foreign}}], env: [{valueFrom: {configMapKeyRef: {name: key, key: k}}}],
    volumeMounts: [{name: a, subPath: k}, {name: b}]}]}}}}`}
	for _, name := range []string{"file", "folder", "all", "key"} {
		texts = append(texts, "{apiVersion: v1, kind: ConfigMap, metadata: {name: "+name+"}, data: {k: v}}")
	}

	var objects []manifest.Object
	for _, text := range texts {
		objects = append(objects, manifest.Object{Unstructured: new(decode[unstructured.Unstructured](t, text))})
	}

	got := map[string]any{}

	for in, values := range workload.Inputs(objects) {
		if in.Input != in.Workload {
			got[in.Input] = values[0]
		}
	}

	data := map[string]any{"k": "v"}
	if diff := cmp.Diff(map[string]any{"ConfigMap/file": data, "ConfigMap/all": data, "ConfigMap/key": "v"}, got); diff != "" {
		t.Errorf("inputs (-want +got):\n%s", diff)
	}
}

func TestPodsThatNeverServeDoNotMoveTheDeadlineForever(t *testing.T) {
	later := noon.Add(time.Hour)
	pods := []corev1.Pod{podAtNoon(t, "new", `conditions: [{type: Ready, status: "True"}]`), podAtNoon(t, "new", "")}
	pods[1].CreationTimestamp.Time = later

	if got, want := workload.Count(&unstructured.Unstructured{}, workload.Pods{Items: pods, Revision: "new"}, later).Deadline(time.Minute), noon.Add(2*time.Minute); !got.Equal(want) {
		t.Errorf("deadline = %s, want %s", got, want)
	}
}

func TestScaleUpMayWaitForANodeAsLongAsForAnyStart(t *testing.T) {
	pods := []corev1.Pod{podAtNoon(t, "", isReady), podAtNoon(t, "", `conditions: [{type: PodScheduled, status: "False"}]`)}

	for age, want := range map[time.Duration]workload.State{4 * time.Minute: workload.Starting, 6 * time.Minute: workload.Failing} {
		if got := workload.Count(&unstructured.Unstructured{}, workload.Pods{Items: pods}, noon.Add(age)); len(got.All[want]) != 1 {
			t.Errorf("pods after %s = %v, want one in state %d", age, got.All, want)
		}
	}
}

func TestPodBelowThePartitionBlocksNothing(t *testing.T) {
	live := decode[unstructured.Unstructured](t,
		"{apiVersion: apps/v1, kind: StatefulSet, spec: {updateStrategy: {rollingUpdate: {partition: 1}}}}")

	if got := workload.Count(&live, workload.Pods{Items: []corev1.Pod{podAtNoon(t, "old", noImage)}, Revision: "new"}, noon.Add(time.Minute)).Blocked; got != "" {
		t.Errorf("blocked = %q, want none", got)
	}
}
