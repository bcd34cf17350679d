package workload

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.com/fairlead/internal/pkg/text"
)

// This file explains why pods are pending or failed. Messages omit pod names so that they stay the same when a pod is
// replaced. They never quote a log, a termination message or a probe's response, which may contain secrets.
// text.Shorten recognizes their wording.

// exitRelevantFor is how long after a restart a single exit can explain why a container is not ready.
const exitRelevantFor = time.Minute

// ExplainWaiting explains the first pod that is unschedulable or has a waiting or crashed container. It returns "" if
// there is none.
func ExplainWaiting(all []corev1.Pod) string { return first(all, waitingReason) }

// ExplainFailure explains the first pod that has a failed container or a status message. It returns "" if there is
// none.
func ExplainFailure(all []corev1.Pod) string { return first(all, failureReason) }

func first(all []corev1.Pod, explain func(*corev1.Pod, time.Time) string) string {
	now := time.Now()

	for i := range all {
		if message := explain(&all[i], now); message != "" {
			return message
		}
	}
	return ""
}

func waitingReason(pod *corev1.Pod, now time.Time) string {
	for i, c := range containers(pod) {
		if message := crashed(pod, c, now); message != "" && !c.Ready {
			return message
		}

		// For the first init container, the kubelet reports PodInitializing in place of ContainerCreating.
		followsInit := i > 0 || len(pod.Status.InitContainerStatuses) == 0

		switch w := c.State.Waiting; {
		case w == nil, w.Reason == "PodInitializing" && followsInit: // skip: not waiting, or waiting only for an init container
		case c.LastTerminationState.Terminated != nil: // omit w.Message, which only gives the back-off delay
			return fmt.Sprintf("container %s waits: %s", c.Name, w.Reason)
		default:
			return fmt.Sprintf("container %s waits: %s", c.Name, text.Joined(w.Reason, w.Message))
		}
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return "a pod is not scheduled: " + text.Joined(c.Reason, schedulerFindings(c.Message))
		}
	}
	return ""
}

func failureReason(pod *corev1.Pod, now time.Time) string {
	for _, c := range containers(pod) {
		if message := crashed(pod, c, now); message != "" {
			return message
		}
	}
	return pod.Status.Message
}

// crashed describes a container's last termination, if it was a failure that the container has not recovered from.
func crashed(pod *corev1.Pod, c corev1.ContainerStatus, now time.Time) string {
	t := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)
	if t == nil || hasRecovered(pod, c, now) {
		return ""
	}

	message := fmt.Sprintf("container %s exited with code %d", c.Name, t.ExitCode)

	switch probe := KillingProbes(pod, c, t); {
	case !slices.Contains([]string{"", "Error", "Completed"}, t.Reason): // these only repeat the code
		return message + " (" + t.Reason + ")"
	case probe != "":
		return message + ", probably because its " + probe + " probe fails"
	case t.ExitCode == 0:
		return ""
	}

	return message
}

// hasRecovered reports whether a container's last termination is too old to explain its present state. The kubelet retains
// that termination for the life of the pod.
func hasRecovered(pod *corev1.Pod, c corev1.ContainerStatus, now time.Time) bool {
	if c.State.Running == nil || c.State.Running.StartedAt.IsZero() {
		return false
	}

	started := c.State.Running.StartedAt.Time
	ready := condition(pod, corev1.PodReady)
	wasReadySince := ready.Status == corev1.ConditionFalse && ready.LastTransitionTime.Sub(started) > recoverAfter

	// In a crash loop, each run may last until a probe ends it.
	relevantFor := exitRelevantFor
	if crashLoops(c) {
		relevantFor = StartGrace
	}

	return wasReadySince || now.Sub(started) > relevantFor
}

// schedulerFindings shortens a message of the scheduler, such as "0/3 nodes are available: 1 node(s) had untolerated
// taint(s), 2 Insufficient cpu. preemption: …". It omits the sentences about preemption, and puts a lack of resources
// before the nodes that the pod was not meant for.
func schedulerFindings(message string) string {
	const available = " nodes are available: "

	nodes, findings, ok := strings.Cut(message, available)
	if !ok {
		return message
	}

	findings, _, _ = strings.Cut(findings, ". ")

	var lacks, others []string

	for finding := range strings.SplitSeq(strings.TrimSuffix(findings, "."), ", ") {
		if strings.Contains(finding, "Insufficient") {
			lacks = append(lacks, finding)
		} else {
			others = append(others, finding)
		}
	}

	return nodes + available + strings.Join(append(lacks, others...), ", ")
}

func containers(pod *corev1.Pod) []corev1.ContainerStatus {
	return append(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses...)
}
