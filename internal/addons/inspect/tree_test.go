package inspect

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	api "example.com/fairlead/api/client"
)

func TestTheTreeLeadsToPodsWithTheUnhealthyOnesFirst(t *testing.T) {
	owned := func(name, kind, owner string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: "shop", Name: name, OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: kind, Name: owner}}}
	}
	ready := corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
	crashing := corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
		Name: "app", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull", Message: "c4nary"}},
	}}}
	i := New(Options{Cluster: fake.NewClientBuilder().WithObjects(
		&appsv1.ReplicaSet{ObjectMeta: owned("web-0", "Deployment", "web")},
		&appsv1.ReplicaSet{ObjectMeta: owned("web-1", "Deployment", "web")},
		&appsv1.ReplicaSet{ObjectMeta: owned("web-2", "Deployment", "web")},
		&corev1.Pod{ObjectMeta: owned("web-1-a", "ReplicaSet", "web-1"), Status: ready},
		&corev1.Pod{ObjectMeta: owned("web-2-a", "ReplicaSet", "web-2"), Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app"}}}, Status: crashing},
		&corev1.Pod{ObjectMeta: owned("other", "StatefulSet", "web"), Status: ready},
	).Build()})
	all := []api.ObjectHealth{{Object: api.Object{Group: "apps", Version: "v1", Kind: "Deployment", Namespace: "shop", Name: "web"}, Health: "Progressing"}}
	i.addOwned(t.Context(), "shop", all, func(s string) string { return strings.ReplaceAll(s, "c4nary", "<secret>") })
	var got []string
	var walk func(indent string, branches []api.ObjectHealth)
	walk = func(indent string, branches []api.ObjectHealth) {
		for _, b := range branches {
			got = append(got, indent+strings.TrimSpace(b.Kind+" "+b.Name+" "+b.Health+" "+b.Message))
			walk(indent+"  ", b.Owned)
		}
	}
	walk("", all)
	if diff := cmp.Diff([]string{
		"Deployment web Progressing",
		"  ReplicaSet web-2 Degraded",
		"    Pod web-2-a Degraded container app: ErrImagePull: <secret>",
		"  ReplicaSet web-1 Healthy",
		"    Pod web-1-a Healthy",
		"  ReplicaSet web-0",
	}, got); diff != "" {
		t.Error(diff)
	}
}

func TestAnObjectAppearsOnce(t *testing.T) {
	child := func(name string) *corev1.ConfigMap {
		owners := []metav1.OwnerReference{{APIVersion: "v1", Kind: "Service", Name: "a"}, {APIVersion: "v1", Kind: "Service", Name: "b"}}
		return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, OwnerReferences: owners}}
	}
	node := func(kind, name string) api.ObjectHealth {
		return api.ObjectHealth{Object: api.Object{Version: "v1", Kind: kind, Namespace: "shop", Name: name}}
	}
	i := New(Options{Cluster: fake.NewClientBuilder().WithObjects(child("member"), child("shared")).Build()})
	all := []api.ObjectHealth{node("Service", "a"), node("Service", "b"), node("ConfigMap", "member")}
	want := []api.ObjectHealth{all[0], all[1], all[2]}
	want[0].Owned = []api.ObjectHealth{node("ConfigMap", "shared")}
	i.addOwned(t.Context(), "shop", all, strings.Clone)
	if diff := cmp.Diff(want, all); diff != "" {
		t.Error(diff)
	}
}

func TestAClusterScopedOwnerShowsChildrenOnlyInTheAddonsNamespace(t *testing.T) {
	child := func(namespace string) *corev1.ConfigMap {
		owners := []metav1.OwnerReference{{APIVersion: "rbac.authorization.k8s.io/v1", Kind: "ClusterRole", Name: "web"}}
		return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "settings", OwnerReferences: owners}}
	}
	i := New(Options{Cluster: fake.NewClientBuilder().WithObjects(child("shop"), child("other-team")).Build()})
	for home, want := range map[string][]api.ObjectHealth{
		"shop": {{Object: api.Object{Version: "v1", Kind: "ConfigMap", Namespace: "shop", Name: "settings"}}},
		"":     nil,
	} {
		all := []api.ObjectHealth{
			{Object: api.Object{Version: "v1", Kind: "Service", Namespace: "other-team", Name: "web"}},
			{Object: api.Object{Group: "rbac.authorization.k8s.io", Version: "v1", Kind: "ClusterRole", Name: "web"}},
		}
		i.addOwned(t.Context(), home, all, strings.Clone)
		if diff := cmp.Diff(want, all[1].Owned); diff != "" {
			t.Errorf("namespace %q (-want +got):\n%s", home, diff)
		}
	}
}
