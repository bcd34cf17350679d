// Package workload classifies the pods of a workload by cause and revision. Health, automatic rollback and promotion
// all use its result. docs/addons/reference.md describes the rules for users.
package workload

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/cli-utils/pkg/kstatus/status"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// maxPods bounds how many pods of a workload are inspected.
const maxPods = 100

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
func Count(live *unstructured.Unstructured, pods []corev1.Pod, now time.Time) Census {
	c := Census{All: map[State][]string{}, Current: map[State][]string{}}
	if len(pods) == 0 {
		return c
	}

	// Only a StatefulSet reports its revision. The other controllers have created their newest pod from theirs.
	newest := slices.MaxFunc(pods, func(a, b corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	revision := status.GetStringField(live.Object, ".status.updateRevision", revisionOf(&newest))

	serves := slices.ContainsFunc(pods, func(p corev1.Pod) bool { return stateOfReplica(&p, false, now) == Serving })

	for _, p := range pods {
		state := stateOfReplica(&p, serves, now)
		c.All[state] = append(c.All[state], p.Name)

		switch {
		case revisionOf(&p) == revision:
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

// Selector returns the pod selector of a workload, or nil. live may be nil.
func Selector(live *unstructured.Unstructured) map[string]any {
	if live == nil || !slices.Contains([]string{"apps", "batch"}, live.GroupVersionKind().Group) {
		return nil
	}

	selector, _, _ := unstructured.NestedMap(live.Object, "spec", "selector")

	return selector
}

// Pods returns up to maxPods pods of a workload. It returns none if the selector is empty or invalid, or if a confined
// add-on may not list pods.
func Pods(ctx context.Context, reader client.Reader, namespace string, podSelector map[string]any) ([]corev1.Pod, error) {
	var of metav1.LabelSelector

	convertErr := runtime.DefaultUnstructuredConverter.FromUnstructured(podSelector, &of)
	selector, err := metav1.LabelSelectorAsSelector(&of)

	usable := convertErr == nil && err == nil && !selector.Empty()
	if !usable {
		return nil, nil
	}

	var list corev1.PodList

	err = reader.List(ctx, &list, client.InNamespace(namespace), client.MatchingLabelsSelector{Selector: selector}, client.Limit(maxPods))
	if err != nil && !apierrors.IsForbidden(err) {
		return nil, fmt.Errorf("list pods in %s: %w", namespace, err)
	}

	return list.Items, nil
}

// Read returns a workload and its pods. kind is CronJob, or a kind of the group apps.
func Read(ctx context.Context, reader client.Reader, kind, namespace, name string) (*unstructured.Unstructured, []corev1.Pod, error) {
	live := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "apps/v1", "kind": kind}}
	if kind == "CronJob" {
		live.SetAPIVersion("batch/v1")
	}

	if err := reader.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, live); err != nil {
		return nil, nil, fmt.Errorf("get %s %s/%s: %w", kind, namespace, name, err)
	}

	pods, err := Pods(ctx, reader, namespace, Selector(live))

	return live, pods, err
}

func revisionOf(p *corev1.Pod) string {
	return cmp.Or(p.Labels[appsv1.ControllerRevisionHashLabelKey], p.Labels[appsv1.DefaultDeploymentUniqueLabelKey])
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
