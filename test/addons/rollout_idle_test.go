//go:build verify

package addons_test

import (
	"maps"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/temporal/wire"
)

// podPolicy says when a simulated workload replaces its only pod.
type podPolicy int

const (
	// onEveryChange is like a chart with a checksum of its ConfigMap.
	onEveryChange podPolicy = iota
	onTemplateChange
	onDelete
	// noPod is a workload that is scaled to zero.
	noPod
)

// runPods writes what Kubernetes would show once the Deployment of a render has settled.
func (c *simulated) runPods(set manifest.Set, policy podPolicy) {
	now := metav1.NewTime(c.Now())
	template := func(s manifest.Set) any { return objectOfKind(s, "Deployment")["spec"] }

	if !reflect.DeepEqual(objectOfKind(set, "ConfigMap"), objectOfKind(c.applied, "ConfigMap")) {
		written := []metav1.ManagedFieldsEntry{{Operation: metav1.ManagedFieldsOperationApply, Time: &now}}
		c.must(c.Client.Update(c.Context(), &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Name: "conf", ManagedFields: written}}))
	}

	if !reflect.DeepEqual(objectOfKind(set, "Secret"), objectOfKind(c.applied, "Secret")) {
		written := []metav1.ManagedFieldsEntry{{Operation: metav1.ManagedFieldsOperationApply, Time: &now}}
		c.must(c.Client.Update(c.Context(), &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Name: "sec", ManagedFields: written}}))
	}

	c.applied = set
	replicaSet := metav1.ObjectMeta{Name: "app-a", UID: "app-a", OwnerReferences: []metav1.OwnerReference{{UID: "app", Controller: new(true)}}}
	c.must(c.Client.Update(c.Context(), &metav1.PartialObjectMetadata{ObjectMeta: replicaSet}))

	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "app", CreationTimestamp: now}}
	pod.OwnerReferences = []metav1.OwnerReference{{UID: replicaSet.UID, Controller: new(true)}}
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	status := map[string]any{"replicas": int64(1), "readyReplicas": int64(1), "updatedReplicas": int64(1)}

	switch stale := !reflect.DeepEqual(template(set), template(c.inPod)); {
	case policy == noPod:
		clear(status)
		c.must(c.Client.Delete(c.Context(), pod))
	case policy == onEveryChange, policy == onTemplateChange && stale:
		c.inPod = set
		c.must(c.Client.Update(c.Context(), pod))
	case stale:
		delete(status, "updatedReplicas")
	}

	live := &unstructured.Unstructured{Object: maps.Clone(objectOfKind(set, "Deployment"))}
	live.Object["metadata"] = map[string]any{"name": live.GetName(), "uid": "app"}
	live.Object["spec"] = map[string]any{"selector": map[string]any{"matchLabels": map[string]any{"app": "app"}}}
	live.Object["status"] = status
	c.must(c.Client.Update(c.Context(), live))
}

func objectOfKind(set manifest.Set, kind string) map[string]any {
	if i := slices.IndexFunc(set.Objects, func(o manifest.Object) bool { return o.GetKind() == kind }); i >= 0 {
		return set.Objects[i].Object
	}

	return nil
}

// settingsInEffect describes staging by what its pod has. Only a Role takes effect without a new pod.
func (s *settingsRun) settingsInEffect(set manifest.Set) (text string, healthy bool) {
	applied, _ := settingsOf(set)
	inPod, _ := settingsOf(s.pair.staging.inPod)

	effective := parseSettings(inPod)
	for _, name := range []string{"listPods", "listSecrets"} {
		effective[name] = parseSettings(applied)[name]
	}

	return effective.String(), effective.broken() == ""
}

// restartPod replaces the pod of a healthy add-on, as a person would, unless the new one would fail.
func (c *simulated) restartPod() {
	tag, healthy := settingsOf(c.applied)
	if !healthy || !tip(c.ran).healthy || tag == tip(c.ran).tag || c.policy == noPod {
		return
	}

	c.runPods(c.applied, onEveryChange)
	c.start(c.applied)

	_, err := c.Claim(c.Context(), wire.AddonRef{Name: "app"})
	c.must(err)
}
