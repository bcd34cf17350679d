package manifest

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// installOrder is Helm's releaseutil.InstallOrder without the List kinds. As in Helm, kinds match regardless of
// their API group.
var installOrder = []string{
	"PriorityClass",
	"Namespace",
	"NetworkPolicy",
	"ResourceQuota",
	"LimitRange",
	"PodSecurityPolicy",
	"PodDisruptionBudget",
	"ServiceAccount",
	"Secret",
	"ConfigMap",
	"StorageClass",
	"PersistentVolume",
	"PersistentVolumeClaim",
	"CustomResourceDefinition",
	"ClusterRole",
	"ClusterRoleBinding",
	"Role",
	"RoleBinding",
	"Service",
	"DaemonSet",
	"Pod",
	"ReplicationController",
	"ReplicaSet",
	"Deployment",
	"HorizontalPodAutoscaler",
	"StatefulSet",
	"Job",
	"CronJob",
	"IngressClass",
	"Ingress",
	"APIService",
}

// Stages groups objects in install order: CRDs and Namespaces, then one kind per stage in Helm's
// order, then other kinds by name. The objects of a stage may be applied concurrently.
func Stages(objects []Object) [][]Object {
	sorted := slices.Clone(objects)
	slices.SortStableFunc(sorted, func(a, b Object) int { return cmpStage(stageOf(a), stageOf(b)) })
	var stages [][]Object
	for i, o := range sorted {
		if i == 0 || stageOf(sorted[i-1]) != stageOf(o) {
			stages = append(stages, nil)
		}
		last := len(stages) - 1
		stages[last] = append(stages[last], o)
	}
	return stages
}

// UninstallStages is the reverse of Stages, except that custom resources come first, so that their controllers are
// still running when they are deleted. All custom resources form one stage, because their finalizers may wait for
// each other. Addons follow them, because an Addon may install their controller.
func UninstallStages(objects []Object) [][]Object {
	defined := definedBy(objects)
	var custom, addons, others []Object
	for _, o := range objects {
		kind := o.GroupVersionKind().GroupKind()
		switch _, isDefined := defined[kind]; {
		case IsAddon(kind):
			addons = append(addons, o)
		case isDefined || isThirdParty(kind.Group):
			custom = append(custom, o)
		default:
			others = append(others, o)
		}
	}
	first := Stages(custom)
	slices.Reverse(first)
	stages := append(Stages(others), addons, slices.Concat(first...))
	slices.Reverse(stages)
	return slices.DeleteFunc(stages, func(stage []Object) bool { return len(stage) == 0 })
}

// isThirdParty reports whether an API group is defined outside Kubernetes. Kubernetes' own groups either have no
// dot, such as "apps", or end in ".k8s.io".
func isThirdParty(group string) bool {
	return strings.Contains(group, ".") && !strings.HasSuffix(group, ".k8s.io")
}

// stage is the key by which Stages sorts and groups objects.
type stage struct {
	rank int
	kind string
}

func stageOf(o Object) stage {
	gk := o.GroupVersionKind().GroupKind()
	if IsDefinition(gk) || gk == (schema.GroupKind{Kind: "Namespace"}) {
		return stage{rank: -1}
	}
	if rank := slices.Index(installOrder, gk.Kind); rank >= 0 {
		return stage{rank, gk.Kind}
	}
	return stage{len(installOrder), gk.Kind}
}

func cmpStage(a, b stage) int {
	return cmp.Or(cmp.Compare(a.rank, b.rank), strings.Compare(a.kind, b.kind))
}
