package health

import (
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/cli-utils/pkg/kstatus/status"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/text"
)

// byKind applies the per-kind rules that kstatus lacks. It returns false to defer to kstatus.
func byKind(live *unstructured.Unstructured) (Verdict, bool) {
	switch live.GroupVersionKind().GroupKind().String() {
	case "Deployment.apps":
		return deployment(live)
	case "ReplicaSet.apps":
		return scaledToZero(live)
	case "StatefulSet.apps":
		return statefulSet(live)
	case "DaemonSet.apps":
		return daemonSet(live)
	case "Job.batch":
		return job(live), true
	case "Pod":
		return pod(live)
	case "PersistentVolumeClaim":
		return claim(live), true
	case "Service":
		return service(live)
	case "APIService.apiregistration.k8s.io":
		return apiService(live), true
	default:
		return route(live)
	}
}

// deployment treats a paused Deployment with enough available replicas as healthy, because its rollout waits
// for a user.
func deployment(live *unstructured.Unstructured) (Verdict, bool) {
	paused, _, _ := unstructured.NestedBool(live.Object, "spec", "paused")
	if paused && number(live, ".status.availableReplicas", 0) >= number(live, ".spec.replicas", 1) {
		return Verdict{Status: addons.HealthHealthy}, true
	}
	return scaledToZero(live)
}

func scaledToZero(live *unstructured.Unstructured) (Verdict, bool) {
	zero := number(live, ".spec.replicas", 1) == 0 && number(live, ".status.replicas", 0) == 0
	return Verdict{Status: addons.HealthHealthy}, zero
}

// statefulSet handles the OnDelete update strategy, for which it requires the replicas to be ready. kstatus always
// reports such a StatefulSet as healthy.
func statefulSet(live *unstructured.Unstructured) (Verdict, bool) {
	if field(live, ".spec.updateStrategy.type") != "OnDelete" {
		return scaledToZero(live)
	}
	return replicaVerdict(number(live, ".status.readyReplicas", 0), number(live, ".spec.replicas", 1), "replicas are ready"), true
}

// daemonSet handles the OnDelete update strategy, for which it requires only that the pods are available. kstatus
// also requires them to be updated, so it would wait until a user replaces them.
func daemonSet(live *unstructured.Unstructured) (Verdict, bool) {
	want := number(live, ".status.desiredNumberScheduled", -1)
	if field(live, ".spec.updateStrategy.type") != "OnDelete" || want < 0 {
		return Verdict{}, false
	}
	return replicaVerdict(number(live, ".status.numberAvailable", 0), want, "pods are available"), true
}

func replicaVerdict(have, want int, what string) Verdict {
	if have >= want {
		return Verdict{Status: addons.HealthHealthy}
	}
	return Verdict{addons.HealthProgressing, fmt.Sprintf("%d of %d %s", have, want, what)}
}

// job treats a running Job as progressing, whereas kstatus reports it as healthy.
func job(live *unstructured.Unstructured) Verdict {
	if c, _ := conditionOf(live, "Complete"); c.status == "True" {
		return Verdict{Status: addons.HealthHealthy}
	}
	if c, _ := conditionOf(live, "Failed"); c.status == "True" {
		return Verdict{addons.HealthDegraded, text.Joined("failed", c.describe())}
	}
	if suspended, _, _ := unstructured.NestedBool(live.Object, "spec", "suspend"); suspended {
		return Verdict{Status: addons.HealthHealthy}
	}
	if field(live, ".status.startTime") == "" {
		return Verdict{addons.HealthProgressing, "has not started"}
	}
	return Verdict{addons.HealthProgressing, fmt.Sprintf("is running; pods: %d active, %d succeeded, %d failed",
		number(live, ".status.active", 0), number(live, ".status.succeeded", 0), number(live, ".status.failed", 0))}
}

// pod treats a failed Pod as degraded, whereas kstatus accepts any Pod that has terminated.
func pod(live *unstructured.Unstructured) (Verdict, bool) {
	if field(live, ".status.phase") != "Failed" {
		return Verdict{}, false
	}
	why := text.Joined(field(live, ".status.reason"), field(live, ".status.message"))
	return Verdict{addons.HealthDegraded, text.Joined("failed", why)}, true
}

// claim treats a Pending claim as progressing, because it may be waiting for its first consumer.
func claim(live *unstructured.Unstructured) Verdict {
	switch phase := field(live, ".status.phase"); phase {
	case "Bound":
		return Verdict{Status: addons.HealthHealthy}
	case "Lost":
		return Verdict{addons.HealthDegraded, "its volume " + field(live, ".spec.volumeName") + " is lost"}
	default:
		return Verdict{addons.HealthProgressing, "is not bound to a volume yet"}
	}
}

func service(live *unstructured.Unstructured) (Verdict, bool) {
	addresses, _, _ := unstructured.NestedFieldNoCopy(live.Object, "status", "loadBalancer", "ingress")
	if list, _ := addresses.([]any); field(live, ".spec.type") != "LoadBalancer" || len(list) > 0 {
		return Verdict{}, false
	}
	return Verdict{addons.HealthProgressing, "its load balancer has no address yet"}, true
}

func apiService(live *unstructured.Unstructured) Verdict {
	c, ok := conditionOf(live, "Available")
	switch {
	case !ok:
		return Verdict{addons.HealthProgressing, "has no status yet"}
	case c.status == "True":
		return Verdict{Status: addons.HealthHealthy}
	default:
		return Verdict{addons.HealthDegraded, text.Joined("is not available", c.describe())}
	}
}

func number(live *unstructured.Unstructured, path string, otherwise int) int {
	return status.GetIntField(live.Object, path, otherwise)
}

func field(live *unstructured.Unstructured, path string) string {
	return status.GetStringField(live.Object, path, "")
}
