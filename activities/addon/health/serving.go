package health

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/pkg/text"
)

// podStartTimeout is how long a pod may be unready before its workload counts as Progressing. It covers a new node and
// an image pull.
const podStartTimeout = 5 * time.Minute

// crashLoopRestarts allows for a pod that restarts while it waits for its database.
const crashLoopRestarts = 3

// capacity counts the pods that a workload should have, and those that are ready.
type capacity struct{ want, ready int }

// judgeServing is Judge for an object of the add-on in ctx. A rollout needs every pod. Once it has finished, pods come
// and go with autoscalers and nodes, so an incomplete workload is judged by whether it still serves.
func judgeServing(ctx context.Context, reader client.Reader, live *unstructured.Unstructured) (Verdict, error) {
	strict := Judge(live)
	c, isWorkload := capacityOf(live)

	incomplete := isWorkload && strict.Status == addons.HealthProgressing && live.GetDeletionTimestamp() == nil
	if !incomplete || !account.IsRolledOut(ctx) {
		return strict, nil
	}

	// A confined add-on may not be allowed to list pods. Its workloads are judged by their counts alone.
	all, err := listPods(ctx, reader, live.GetNamespace(), selectorOf(live))
	if err != nil && !apierrors.IsForbidden(err) {
		return Verdict{}, fmt.Errorf("list its pods: %w", err)
	}

	now := time.Now()
	active := slices.DeleteFunc(all, isTerminated)
	established := c.established(live, active, now)
	lost := established.want - established.ready

	down := c.want > 0 && c.ready == 0
	cannotCreate := replicaFailure(normalizeStatus(live))
	stuck := cannotCreate != "" || slices.ContainsFunc(active, func(p corev1.Pod) bool { return isStuck(p, now) })

	switch {
	case down, lost > established.ready:
		counts := describeCounts(live.GetKind(), fmt.Sprintf("Ready: %d/%d", c.ready, c.want))
		return Verdict{addons.HealthDegraded, text.Joined(counts, cannotCreate)}, nil
	case stuck, lost > max(1, established.want/4): // a quarter is the default maxUnavailable of a Deployment
		return strict, nil
	}

	return Verdict{Status: addons.HealthHealthy}, nil
}

// capacityOf returns false for an object that is not a workload, and for a DaemonSet that has not counted its nodes.
func capacityOf(live *unstructured.Unstructured) (capacity, bool) {
	switch live.GroupVersionKind().GroupKind().String() {
	case "Deployment.apps", "StatefulSet.apps", "ReplicaSet.apps":
		return capacity{number(live, ".spec.replicas", 1), number(live, ".status.readyReplicas", 0)}, true
	case "DaemonSet.apps":
		c := capacity{number(live, ".status.desiredNumberScheduled", 0), number(live, ".status.numberReady", 0)}
		return c, c.want > 0
	}

	return capacity{}, false
}

// established returns the capacity without the pods that are being added. An autoscaler can multiply the replicas at
// once, which the counts alone cannot distinguish from the loss of most pods.
func (c capacity) established(live *unstructured.Unstructured, active []corev1.Pod, now time.Time) capacity {
	var older capacity

	for _, p := range active {
		if readyCondition(p).Status == corev1.ConditionTrue {
			older.ready++
			older.want++
		} else if !isStarting(p, now) {
			older.want++
		}
	}

	if older.want < len(active) {
		return older
	}

	// The controller has not created the new pods yet.
	if _, outdated := unobserved(live); outdated {
		c.want = min(c.want, number(live, ".status.replicas", c.want))
	}

	return c
}

func isTerminated(p corev1.Pod) bool {
	return p.DeletionTimestamp != nil || p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
}

// isStarting reports whether an unready pod is new and has not crashed.
func isStarting(p corev1.Pod, now time.Time) bool {
	restarted := func(c corev1.ContainerStatus) bool { return c.RestartCount > 0 }
	crashed := slices.ContainsFunc(slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses), restarted)

	return !crashed && now.Sub(p.CreationTimestamp.Time) < podStartTimeout
}

// isStuck reports whether an unready pod will not recover by waiting. One that is ready between its crashes never reaches
// podStartTimeout.
func isStuck(p corev1.Pod, now time.Time) bool {
	loops := func(s corev1.ContainerStatus) bool {
		return s.RestartCount >= crashLoopRestarts && s.State.Waiting != nil && s.State.Waiting.Reason == "CrashLoopBackOff"
	}

	c := readyCondition(p)
	crashLoops := slices.ContainsFunc(slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses), loops)

	return c.Status != corev1.ConditionTrue && (crashLoops || now.Sub(c.LastTransitionTime.Time) >= podStartTimeout)
}

// readyCondition returns a pod's Ready condition. A pod without one has been unready since its creation.
func readyCondition(p corev1.Pod) corev1.PodCondition {
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodReady {
			return c
		}
	}

	return corev1.PodCondition{LastTransitionTime: p.CreationTimestamp}
}
