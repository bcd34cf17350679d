//go:build verify

package syncs_test

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	slowPodStart = 5 * time.Second
	hookDuration = 500 * time.Millisecond
)

type hook struct {
	stage   stage
	version int
}

func (h hook) String() string { return fmt.Sprintf("%s v%d", h.stage, h.version) }

// hookPod is one run of a hook. pod is the pod as it was created.
type hookPod struct {
	hook

	pod *corev1.Pod
}

func (r *run) observePod(pod *corev1.Pod, deleted bool) {
	if deleted || pod.DeletionTimestamp != nil {
		r.killHook(pod.UID)
		return
	}

	if r.pods[pod.UID] {
		return
	}

	r.pods[pod.UID] = true

	if pod.Labels["hook"] == "" {
		r.spawn(func() { r.runApplication(pod) })
		return
	}

	if stage(pod.Labels["hook"]) == chartTest {
		r.spawn(func() { r.runTest(pod) })
		return
	}

	h := hookPod{hook{stage(pod.Labels["hook"]), versionOf(pod)}, pod}
	r.logf("hook %s starts", h)
	r.checkHookStart(h.hook)
	r.working[h] = true
	r.spawn(func() { r.runHook(h) })
}

func (r *run) killHook(pod types.UID) {
	for h := range r.working {
		if h.pod.UID != pod {
			continue
		}

		r.logf("hook %s is killed", h)
		delete(r.working, h)

		if !r.uninstalled {
			r.report("hook-killed", "the pod of %s was deleted while it worked", h)
		}
	}
}

func (r *run) runApplication(pod *corev1.Pod) {
	version := versionOf(pod)
	if r.crashing(version) {
		r.logf("pod v%d crashes", version)
		r.setPodStatus(pod, corev1.PodRunning, corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}})
		r.crashed = true
		r.reachWaits()

		return
	}

	if r.slowPods && r.newest > 1 {
		r.pause(slowPodStart)
	}

	// The health wait lasts until the status has followed the source.
	if r.slowPods && version == 2 && !r.slowOperator() {
		r.waitUpTo(longTimeout, func() bool { return !r.prolongsHealthWait() })
	}

	if r.setPodStatus(pod, corev1.PodRunning, corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}) {
		r.logf("pod v%d is ready", version)
		r.served[version] = true
	}
}

func (r *run) runHook(h hookPod) {
	r.setPodStatus(h.pod, corev1.PodRunning, corev1.ContainerState{Running: &corev1.ContainerStateRunning{}})

	if h.stage == postInstall {
		r.waitUpTo(reactionTime, func() bool { return r.served[h.version] })
	}

	if r.reach(h.stage, h.version) {
		r.awaitReaction()
	} else {
		r.pause(hookDuration)
	}

	if !r.working[h] {
		return
	}

	delete(r.working, h)
	r.finished = append(r.finished, h.hook)

	if r.hookFails && h.hook == (hook{preUpgrade, 2}) {
		r.logf("hook %s fails", h)
		delete(r.mayNotRepeat, h.hook)
		r.setPodStatus(h.pod, corev1.PodFailed, corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1}})
	} else {
		r.logf("hook %s succeeds", h)
		r.setPodStatus(h.pod, corev1.PodSucceeded, corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}})
	}
}

// runTest is simpler than runHook, because other work need not wait for a test.
func (r *run) runTest(pod *corev1.Pod) {
	version := versionOf(pod)
	r.logf("the test of v%d starts", version)
	r.setPodStatus(pod, corev1.PodRunning, corev1.ContainerState{Running: &corev1.ContainerStateRunning{}})

	if version > 1 && r.reach(chartTest, version) {
		r.awaitReaction()
	}

	r.logf("the test of v%d ends", version)
	r.setPodStatus(pod, corev1.PodSucceeded, corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}})
}

// runOperator reports that a Database is ready at its current generation.
func (r *run) runOperator(database *unstructured.Unstructured) {
	r.waitUpTo(longTimeout, func() bool { return !r.awaitsOperator(versionOf(database)) })

	// A slow reconcile must not overwrite that of a later generation.
	if database.GetGeneration() <= r.reconciled {
		return
	}

	r.reconciled = database.GetGeneration()
	r.logf("the operator has observed v%d", versionOf(database))
	r.setStatus(database.DeepCopy(), fields{"observedGeneration": r.reconciled, "conditions": []fields{{"type": "Ready", "status": "True"}}})
}

func (r *run) awaitsOperator(version int) bool {
	return r.slowOperator() && version == 2 && !r.operatorDone
}

func (r *run) setPodStatus(pod *corev1.Pod, phase corev1.PodPhase, state corev1.ContainerState) bool {
	ready := corev1.ConditionFalse
	if state.Running != nil {
		ready = corev1.ConditionTrue
	}

	return r.setStatus(pod.DeepCopy(), corev1.PodStatus{
		Phase:             phase,
		Conditions:        []corev1.PodCondition{{Type: corev1.PodReady, Status: ready, LastTransitionTime: metav1.Now()}},
		ContainerStatuses: []corev1.ContainerStatus{{Name: "main", Image: pod.Spec.Containers[0].Image, Ready: state.Running != nil, State: state}},
	})
}

// setStatus reports whether the object still exists.
func (r *run) setStatus(o client.Object, status any) bool {
	err := r.kube.Status().Patch(r.ctx, o, client.RawPatch(types.MergePatchType, r.encode(fields{"status": status})))
	r.check(client.IgnoreNotFound(err))

	return err == nil
}
