package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/text"
)

const (
	maxEvents = 50
	// maxListed bounds each list request.
	maxListed = 5000
	// maxGeneratedPrefix is where Kubernetes truncates generateName.
	maxGeneratedPrefix = 58
)

// controllers are the kinds between an object and its pods, owners first.
var controllers = []schema.GroupVersionKind{
	{Group: "apps", Version: "v1", Kind: "DeploymentList"}, {Group: "apps", Version: "v1", Kind: "StatefulSetList"},
	{Group: "apps", Version: "v1", Kind: "DaemonSetList"}, {Group: "batch", Version: "v1", Kind: "JobList"},
	{Group: "apps", Version: "v1", Kind: "ReplicaSetList"},
}

// family is an object and its dependents, by owner reference.
type family struct {
	// names has the object, its controllers and its pods.
	names map[types.UID]string
	pods  []corev1.Pod
}

func (i *Inspector) describe(ctx context.Context, r *release, m member) (*api.LiveObject, error) {
	assessed, err := i.assessHealth(ctx, []member{m})
	if err != nil {
		return nil, err
	}
	out := &api.LiveObject{ObjectHealth: assessed[0]}
	live := &unstructured.Unstructured{}
	live.SetGroupVersionKind(m.WithVersion(out.Version))
	// For an Unknown object, the message says why it cannot be read.
	if err := i.Cluster.Get(ctx, client.ObjectKey{Namespace: m.Namespace, Name: m.Name}, live); client.IgnoreNotFound(err) != nil && out.Health != string(addons.HealthUnknown) {
		return nil, fmt.Errorf("read %s: %w", m.ID, err)
	}
	f, err := i.familyOf(ctx, live)
	if err != nil {
		return nil, fmt.Errorf("list the pods of %s: %w", m.ID, err)
	}
	if out.Events, err = i.events(ctx, m, f); err != nil {
		return nil, fmt.Errorf("list the Events of %s: %w", m.ID, err)
	}
	secrets, err := i.mask(ctx, r)
	if err != nil {
		return nil, err
	}
	safe := func(s string) string { return text.Middle(secrets.Leaf(s), maxMessage) }
	out.Message, out.Pods, out.PodsTotal = safe(out.Message), describePods(f.pods, safe), len(f.pods)
	for n := range out.Events {
		out.Events[n].Message = safe(out.Events[n].Message)
	}
	if live.GetUID() != "" {
		out.YAML, err = maskedYAML(live, secrets)
	}
	return out, err
}

// familyOf follows owner references, so it also finds the pods of a CronJob or a custom resource.
func (i *Inspector) familyOf(ctx context.Context, live *unstructured.Unstructured) (f family, err error) {
	if live.GroupVersionKind().GroupKind() == (schema.GroupKind{Kind: "Pod"}) && live.GetUID() != "" {
		f.pods = make([]corev1.Pod, 1)
		return f, runtime.DefaultUnstructuredConverter.FromUnstructured(live.Object, &f.pods[0])
	}
	if !mayOwnPods(live) {
		return f, nil
	}
	f.names = map[types.UID]string{live.GetUID(): live.GetName()}
	scope := &client.ListOptions{Namespace: live.GetNamespace(), LabelSelector: selectorOf(live), Limit: maxListed}
	for _, kind := range controllers {
		var list metav1.PartialObjectMetadataList
		list.SetGroupVersionKind(kind)
		if err := i.Cluster.List(ctx, &list, scope); err != nil {
			return f, err
		}
		for _, o := range list.Items {
			f.adopt(o.ObjectMeta)
		}
	}
	var pods corev1.PodList
	err = i.Cluster.List(ctx, &pods, scope)
	f.pods = slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool { return !f.adopt(p.ObjectMeta) })
	return f, err
}

func mayOwnPods(live *unstructured.Unstructured) bool {
	group := live.GroupVersionKind().Group
	return live.GetNamespace() != "" && (group == "apps" || group == "batch" || !scheme.Scheme.IsGroupRegistered(group))
}

// selectorOf narrows the search for a workload's pods. In other kinds, spec.selector may mean anything.
func selectorOf(live *unstructured.Unstructured) labels.Selector {
	if !scheme.Scheme.IsGroupRegistered(live.GroupVersionKind().Group) {
		return labels.Everything()
	}
	set, _, _ := unstructured.NestedStringMap(live.Object, "spec", "selector", "matchLabels")
	return labels.SelectorFromSet(set)
}

// adopt adds o if a member of the family owns it.
func (f family) adopt(o metav1.ObjectMeta) bool {
	owned := slices.ContainsFunc(o.OwnerReferences, func(owner metav1.OwnerReference) bool { return f.names[owner.UID] != "" })
	if owned {
		f.names[o.UID] = o.Name
	}
	return owned
}

// includes recognizes deleted pods by name, because a rollback deletes the pods that crashed.
func (f family) includes(o corev1.ObjectReference) bool {
	if f.names[o.UID] != "" || o.Kind != "Pod" {
		return f.names[o.UID] != ""
	}
	for _, owner := range f.names {
		if suffix, ok := strings.CutPrefix(o.Name, text.Head(owner+"-", maxGeneratedPrefix, "")); ok && isPodSuffix(suffix) {
			return true
		}
	}
	return false
}

// isPodSuffix accepts the five random characters of generateName, and a StatefulSet's ordinal.
func isPodSuffix(s string) bool {
	return len(s) == 5 && strings.Trim(s, "bcdfghjklmnpqrstvwxz2456789") == "" || s != "" && strings.Trim(s, "0123456789") == ""
}

// events returns the newest Events of m and its family. The messages are not masked yet.
func (i *Inspector) events(ctx context.Context, m member, f family) ([]api.Event, error) {
	options := []client.ListOption{client.InNamespace(m.Namespace), client.Limit(maxListed)}
	if len(f.names) == 0 {
		options = append(options, client.MatchingFields{"involvedObject.kind": m.Kind, "involvedObject.name": m.Name})
	}
	var list corev1.EventList
	err := i.Cluster.List(ctx, &list, options...)
	events := []api.Event{}
	for n := range slices.Backward(list.Items) { // the names of one object's Events sort by time
		if e := &list.Items[n]; len(f.names) == 0 || f.includes(e.InvolvedObject) {
			events = append(events, describeEvent(e))
		}
	}
	slices.SortStableFunc(events, func(a, b api.Event) int { return b.Time.Compare(a.Time) })
	return events[:min(len(events), maxEvents)], err
}

func describeEvent(e *corev1.Event) api.Event {
	_, container, _ := strings.Cut(strings.TrimSuffix(e.InvolvedObject.FieldPath, "}"), "{")
	out := api.Event{
		Time: cmp.Or(e.LastTimestamp.Time, e.EventTime.Time, e.CreationTimestamp.Time).UTC(), Count: max(1, int(e.Count)),
		Type: e.Type, Reason: e.Reason, Kind: e.InvolvedObject.Kind, Name: e.InvolvedObject.Name, Container: container, Message: e.Message,
	}
	if s := e.Series; s != nil {
		out.Time, out.Count = s.LastObservedTime.UTC(), int(s.Count)
	}
	return out
}
