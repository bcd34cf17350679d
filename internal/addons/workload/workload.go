// Package workload finds the pods that a workload owns, classifies them by cause and revision, and explains why they are
// pending or have failed. Health, automatic rollback and promotion all use its result. docs/addons/reference.md
// describes the rules for users.
package workload

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/cli-utils/pkg/kstatus/status"
)

// Census is the state of a workload's pods.
type Census struct {
	// All has the names of the pods in each state. Current omits the stale pods, which have an earlier template.
	All, Current map[State][]string
	// Progress is when the rollout last advanced, or zero. A controller creates the next pod once the previous one serves.
	Progress time.Time
	// served is when the newest current pod that serves was created, or zero.
	served time.Time
	// Blocked names a stale pod that Kubernetes will not replace, and the remedy. That pod is unready since BlockedSince.
	Blocked      string
	BlockedSince time.Time
}

// Count takes the census of a Deployment, ReplicaSet, StatefulSet or DaemonSet. It is a pure function.
func Count(live *unstructured.Unstructured, pods Pods, now time.Time) Census {
	c := Census{All: map[State][]string{}, Current: map[State][]string{}}
	serves := slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool { return stateOfReplica(&p, false, now) == Serving })

	for _, p := range pods.Items {
		state := stateOfReplica(&p, serves, now)
		c.All[state] = append(c.All[state], p.Name)

		switch {
		case revisionOf(&p) == pods.Revision:
			c.Current[state] = append(c.Current[state], p.Name)

			if state <= Starting && p.CreationTimestamp.After(c.Progress) {
				c.Progress = p.CreationTimestamp.Time
			}

			if state == Serving && p.CreationTimestamp.After(c.served) {
				c.served = p.CreationTimestamp.Time
			}
		case state == Failing && awaitsUpdate(live, &p):
			c.Blocked = fmt.Sprintf("pod %[1]s has an earlier revision and blocks the rollout; replace it with `kubectl -n %[2]s delete pod %[1]s`", p.Name, p.Namespace)
			c.BlockedSince = condition(&p, corev1.PodReady).LastTransitionTime.Time
		}
	}

	// Replacing evicted pods can go on forever.
	if len(c.Current[Gone]) > len(c.Current[Serving]) {
		c.Progress = time.Time{}
	}

	return c
}

// Fails reports whether a pod of the newest revision is down for a reason other than its start.
func (c Census) Fails() bool {
	return len(c.Current[Failing])+len(c.Current[Lost])+len(c.Current[Evicted]) > 0
}

// Deadline returns, in whole seconds, when the rollout counts as stalled. That is long past if it fails or is blocked.
func (c Census) Deadline(timeout time.Duration) time.Time {
	if c.Fails() || c.Blocked != "" {
		return time.Time{}
	}

	// A pod that is replaced again and again, and never serves, is not progress.
	progress := slices.MinFunc([]time.Time{c.Progress, c.served.Add(timeout)}, time.Time.Compare)

	return progress.Add(timeout).Truncate(time.Second)
}

// stateOfReplica is StateOf for a pod of a workload. othersServe is true if the workload has a serving pod.
func stateOfReplica(p *corev1.Pod, othersServe bool, now time.Time) State {
	state := StateOf(p, now)
	awaitsNode := isUnschedulable(p) && now.Sub(p.CreationTimestamp.Time) < StartGrace

	switch {
	case state == Serving && p.Status.Phase == corev1.PodSucceeded: // replicas never finish, so its node has stopped it
		return Gone
	case state == Failing && awaitsNode && othersServe: // a scale-up is not an outage
		return Starting
	}

	return state
}

// awaitsUpdate reports whether a stale pod belongs to a StatefulSet, which would recreate it with the newest revision.
func awaitsUpdate(live *unstructured.Unstructured, p *corev1.Pod) bool {
	ordinal, _ := strconv.Atoi(p.Name[strings.LastIndexByte(p.Name, '-')+1:]) // only a StatefulSet's pods have one
	first := status.GetIntField(live.Object, ".spec.ordinals.start", 0)
	partition := status.GetIntField(live.Object, ".spec.updateStrategy.rollingUpdate.partition", 0)

	return live.GetKind() == "StatefulSet" && ordinal >= first+partition
}
