package workload

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const (
	// errorGrace is the age until which a pod's errors are ignored. Its Secret or its database may be seconds behind it.
	errorGrace = 30 * time.Second
	// scheduleGrace covers the start of a new node.
	scheduleGrace = 3 * time.Minute
	// StartGrace is how long a pod may be unready without an error. It covers a new node and an image pull.
	StartGrace = 5 * time.Minute

	crashLoopRestarts = 2
	// recoverAfter is how long a container must run to end a crash loop. Without a probe, it is ready in between.
	recoverAfter = 15 * time.Second
	// firstStatusWithin bounds the time between a pod's startTime and its first Ready condition.
	firstStatusWithin = 2 * time.Second
)

// State says whether a pod serves, and why not.
type State int

// The states of a pod.
const (
	// Serving is Ready, or has succeeded.
	Serving State = iota
	// Starting is not ready yet, and within its grace period.
	Starting
	// Lost has recently lost its readiness, as in a single restart or the reboot of its node.
	Lost
	// Failing is not expected to recover by waiting.
	Failing
	// Leaving is shutting down on time, so a replacement is expected.
	Leaving
	// Gone was stopped by its node, or has outlasted its deletion.
	Gone
	// Evicted was recently evicted by its kubelet, which may evict the replacement too. A drain deletes pods instead.
	Evicted
)

// StateOf classifies a pod.
func StateOf(p *corev1.Pod, now time.Time) State {
	ready := condition(p, corev1.PodReady)
	age := now.Sub(p.CreationTimestamp.Time)
	sinceEviction := min(now.Sub(ready.LastTransitionTime.Time), now.Sub(condition(p, corev1.DisruptionTarget).LastTransitionTime.Time))

	hasError := slices.ContainsFunc(slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses), cannotRun)
	betweenCrashes := slices.ContainsFunc(p.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return hasJustCrashed(c, now) })
	wasReady := ready.LastTransitionTime.Sub(cmp.Or(p.Status.StartTime, &p.CreationTimestamp).Time) > firstStatusWithin

	switch {
	case p.Status.Reason == "Evicted" && sinceEviction < StartGrace:
		return Evicted
	case p.DeletionTimestamp != nil && now.Sub(p.DeletionTimestamp.Time) < errorGrace:
		return Leaving
	case p.DeletionTimestamp != nil, p.Status.Phase == corev1.PodFailed:
		return Gone
	case betweenCrashes && age >= errorGrace:
		return Failing
	case ready.Status == corev1.ConditionTrue, p.Status.Phase == corev1.PodSucceeded:
		return Serving
	case hasError && age >= errorGrace, isUnschedulable(p) && age >= scheduleGrace, now.Sub(ready.LastTransitionTime.Time) >= StartGrace:
		return Failing
	case wasReady && age >= errorGrace:
		return Lost
	}

	return Starting
}

// cannotRun reports whether a container crash-loops, or cannot get its image or configuration.
func cannotRun(c corev1.ContainerStatus) bool {
	switch cmp.Or(c.State.Waiting, &corev1.ContainerStateWaiting{}).Reason {
	case "CrashLoopBackOff":
		return c.RestartCount >= crashLoopRestarts
	case "", "ContainerCreating", "PodInitializing":
		// A crash loop also passes through Running and Terminated.
		return !c.Ready && crashLoops(c)
	}

	return true
}

// condition returns one of a pod's conditions. A missing one dates from the pod's creation.
func condition(p *corev1.Pod, kind corev1.PodConditionType) corev1.PodCondition {
	for _, c := range p.Status.Conditions {
		if c.Type == kind {
			return c
		}
	}

	return corev1.PodCondition{LastTransitionTime: p.CreationTimestamp}
}

func crashLoops(c corev1.ContainerStatus) bool {
	last := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)

	return c.RestartCount >= crashLoopRestarts && last != nil && last.FinishedAt.Sub(last.StartedAt.Time) < StartGrace
}

func hasJustCrashed(c corev1.ContainerStatus, now time.Time) bool {
	return c.State.Running != nil && now.Sub(c.State.Running.StartedAt.Time) < recoverAfter && crashLoops(c)
}

func isUnschedulable(p *corev1.Pod) bool {
	return condition(p, corev1.PodScheduled).Status == corev1.ConditionFalse
}
