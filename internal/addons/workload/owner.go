package workload

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/cli-utils/pkg/kstatus/status"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// revisionAnnotation numbers the ReplicaSets of a Deployment. A rollback gives an old one the highest number.
const revisionAnnotation = "deployment.kubernetes.io/revision"

// namedReplicaSet finds the newest ReplicaSet in the message of a Deployment's condition Progressing.
var namedReplicaSet = regexp.MustCompile(`(?:ReplicaSet|new replica set) "([^"]+)"`)

// owner is what Kubernetes has recorded about a workload's pods.
type owner struct {
	owns func(*corev1.Pod) bool
	// revision is the newest revision, or "" if there is no record that the add-on may read.
	revision string
}

// readOwner reads the same records as `kubectl rollout`. A missing permission is not an error.
func readOwner(ctx context.Context, reader client.Reader, live *unstructured.Unstructured, scope client.ListOption) (o owner, err error) {
	o.owns = func(p *corev1.Pod) bool { return metav1.IsControlledBy(p, live) }

	switch live.GetKind() {
	case "Deployment":
		return readReplicaSets(ctx, reader, live, scope)
	case "DaemonSet":
		o.revision, err = newestControllerRevision(ctx, reader, live, scope)
	case "StatefulSet":
		o.revision = status.GetStringField(live.Object, ".status.updateRevision", "")
	}

	return o, err
}

// readReplicaSets describes a Deployment, which owns its pods through ReplicaSets.
func readReplicaSets(ctx context.Context, reader client.Reader, live *unstructured.Unstructured, scope client.ListOption) (owner, error) {
	list := metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: "ReplicaSetList"}}

	err := reader.List(ctx, &list, scope)
	if apierrors.IsForbidden(err) {
		return byReplicaSetNames(live), nil
	}

	owned := map[types.UID]bool{}
	o := owner{owns: func(p *corev1.Pod) bool { return owned[controllerOf(p).UID] }}
	highest := 0

	for _, set := range list.Items {
		owned[set.UID] = metav1.IsControlledBy(&set, live)
		number, _ := strconv.Atoi(set.Annotations[revisionAnnotation]) // an adopted ReplicaSet may have none

		if owned[set.UID] && number > highest {
			highest = number
			o.revision = set.Name
		}
	}

	return o, err
}

// byReplicaSetNames describes a Deployment whose ReplicaSets the add-on may not list. The controller names each after the
// Deployment and the template's hash, and names the newest in the status, even if it has adopted that one.
func byReplicaSetNames(live *unstructured.Unstructured) (o owner) {
	if match := namedReplicaSet.FindStringSubmatch(fmt.Sprint(live.Object["status"])); match != nil {
		o.revision = match[1]
	}

	o.owns = func(p *corev1.Pod) bool {
		set := controllerOf(p)
		hasOwnName := set.Name == o.revision || set.Name == live.GetName()+"-"+p.Labels[appsv1.DefaultDeploymentUniqueLabelKey]

		return set.Kind == "ReplicaSet" && hasOwnName
	}

	return o
}

// newestControllerRevision returns the hash of a DaemonSet's newest revision, or "" if the add-on may not list them.
func newestControllerRevision(ctx context.Context, reader client.Reader, live *unstructured.Unstructured, scope client.ListOption) (string, error) {
	var (
		list   appsv1.ControllerRevisionList
		newest appsv1.ControllerRevision
	)

	if err := reader.List(ctx, &list, scope); err != nil && !apierrors.IsForbidden(err) {
		return "", err
	}

	for _, r := range list.Items {
		if metav1.IsControlledBy(&r, live) && r.Revision > newest.Revision {
			newest = r
		}
	}

	return newest.Labels[appsv1.ControllerRevisionHashLabelKey], nil
}

// revisionOf returns the name of a pod's ReplicaSet, or else the hash of its ControllerRevision.
func revisionOf(p *corev1.Pod) string {
	if set := controllerOf(p); set.Kind == "ReplicaSet" {
		return set.Name
	}

	return p.Labels[appsv1.ControllerRevisionHashLabelKey]
}

// controllerOf returns an empty reference for a pod without a controller.
func controllerOf(p *corev1.Pod) *metav1.OwnerReference {
	return cmp.Or(metav1.GetControllerOfNoCopy(p), &metav1.OwnerReference{})
}
