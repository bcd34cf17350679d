package health

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/workload"
	"example.com/fairlead/internal/pkg/text"
)

// maxNamedPods bounds the failing pods in a message.
const maxNamedPods = 3

// capacity counts the pods that a workload should have, and those that are ready.
type capacity struct{ want, ready int }

// judgePods judges a workload that lacks pods by why it lacks them. incomplete is the verdict on its status. A rollout
// needs every pod, but once the release is rolled out, pods come and go with autoscalers and nodes.
func judgePods(ctx context.Context, live *unstructured.Unstructured, incomplete Verdict, pods workload.Census) (Verdict, addons.PodsCause) {
	rolledOut := account.IsRolledOut(ctx)
	c, _ := capacityOf(live)
	serving := max(c.ready, len(pods.All[workload.Serving]))
	starting := len(pods.All[workload.Starting])
	unready := slices.Concat(pods.All[workload.Failing], pods.All[workload.Lost])

	// The controller has not created the pods that an autoscaler has just added.
	_, outdated := unobserved(live)
	if outdated && serving > 0 {
		c.want = min(c.want, number(live, ".status.replicas", c.want))
	}

	// Pods that do not exist, or cannot be seen, are lost unless they wait for their turn.
	lost := len(unready)
	if rolledOut && starting+len(pods.All[workload.Leaving]) == 0 {
		lost = c.want - serving
	}

	cannotCreate := replicaFailure(normalizeStatus(live))
	counts := text.Joined(describeCounts(live.GetKind(), fmt.Sprintf("Ready: %d/%d", serving, c.want)), cannotCreate)
	names := namePods(pods.Blocked, unready)

	// A quarter is the default maxUnavailable of a Deployment.
	impaired := cannotCreate != "" || len(pods.All[workload.Failing]) > 0 || lost > max(1, c.want/4)
	down := lost > 0 && 2*(serving+starting) < c.want
	loop := replacementLoop(ctx, pods, capacity{c.want, serving})

	// Stale pods are no evidence for or against the newest revision.
	good := len(pods.Current[workload.Serving]) + len(pods.Current[workload.Starting])
	revisionFails := good == 0 && len(pods.Current[workload.Failing]) > 0
	revisionStarts := len(pods.Current[workload.Starting]) > 0 && !pods.Fails()

	switch {
	case !rolledOut && (outdated || revisionStarts):
		return incomplete, ""
	case down:
		return Verdict{addons.HealthDegraded, counts + names}, addons.PodsFailing
	case loop != "":
		return Verdict{addons.HealthDegraded, counts + loop}, addons.PodsFailing
	case revisionFails:
		return Verdict{addons.HealthDegraded, counts + ", but none of the newest revision" + names}, addons.PodsFailing
	case impaired, !rolledOut:
		return Verdict{addons.HealthProgressing, incomplete.Message + names}, ""
	case 2*serving < c.want:
		return Verdict{addons.HealthProgressing, counts + " while pods start"}, addons.PodsStarting
	}

	return Verdict{Status: addons.HealthHealthy}, ""
}

// replacementLoop returns the suffix of a message if starting pods are no reason to expect a recovery, or else "".
func replacementLoop(ctx context.Context, pods workload.Census, c capacity) string {
	since := account.UnhealthySince(ctx)
	overdue := account.IsRolledOut(ctx) && !since.IsZero() && time.Since(since) >= workload.StartGrace

	switch {
	case 2*c.ready >= c.want:
	case len(pods.All[workload.Evicted]) > 0:
		return "; the kubelet has evicted pods"
	case c.ready == 0 && overdue: // a StatefulSet or DaemonSet deletes its evicted pods
		return "; no replacement has become ready"
	}

	return ""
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

// namePods returns the suffix of a message that names the pods to look at.
func namePods(blocked string, unready []string) string {
	switch {
	case blocked != "":
		return "; " + blocked
	case len(unready) > maxNamedPods:
		return "; failing pods: " + strings.Join(unready[:maxNamedPods], ", ") + ", …"
	case len(unready) > 0:
		return "; failing pods: " + strings.Join(unready, ", ")
	}

	return ""
}
