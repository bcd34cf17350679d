package kubernetes_test

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/providertest"
)

func TestStateFollowsThePod(t *testing.T) {
	b := newBackend(t)
	req := b.request("a")
	b.create(req)
	waiting := func(reason, message string) corev1.PodStatus {
		return corev1.PodStatus{Phase: corev1.PodPending, ContainerStatuses: []corev1.ContainerStatus{{
			Name: "squid", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: message}},
		}}}
	}
	notReady := readyStatus()
	notReady.Conditions[0].Status = corev1.ConditionFalse

	cases := map[string]struct {
		status  corev1.PodStatus
		state   provider.State
		message string
	}{
		"ready":                          {readyStatus(), provider.Running, ""},
		"running but not ready":          {notReady, provider.Provisioning, "the pod is not ready"},
		"an image that cannot be pulled": {waiting("ImagePullBackOff", "no such image"), provider.Provisioning, "ImagePullBackOff: no such image"},
		"unschedulable": {corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{
			Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: "Unschedulable", Message: "0/1 nodes are available",
		}}}, provider.Provisioning, "Unschedulable: 0/1 nodes are available"},
		"evicted":   {corev1.PodStatus{Phase: corev1.PodFailed, Reason: "Evicted", Message: "low on memory"}, provider.Stopped, "the pod is in phase Failed (Evicted): low on memory"},
		"succeeded": {corev1.PodStatus{Phase: corev1.PodSucceeded}, provider.Stopped, "the pod is in phase Succeeded"},
	}
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		test := cases[name]
		t.Run(name, func(t *testing.T) {
			b.setStatus(t, req.ID, test.status)
			inst := b.get(req.ID)
			if inst.State != test.state || inst.Message != test.message {
				t.Errorf("the state is %s, %q", inst.State, inst.Message)
			}
			if ok := inst.Host == "10.244.0.7" && inst.Port == 3128; ok != (test.state == provider.Running) {
				t.Errorf("the address is %s:%d", inst.Host, inst.Port)
			}
		})
	}
}

func TestTerminatingPodHasStateUnknown(t *testing.T) {
	b := newBackend(t)
	req := b.request("a")
	b.create(req)
	pod := b.pod(req.ID)
	before := pod.DeepCopy()
	pod.Finalizers = []string{"example.com/stuck"}
	if err := b.client.Patch(t.Context(), pod, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.client.Patch(context.Background(), before, client.RawPatch("application/merge-patch+json", []byte(`{"metadata":{"finalizers":null}}`))); err != nil {
			t.Error(err)
		}
	})
	for range 2 {
		if err := b.open(providertest.Cluster).Delete(t.Context(), req.ID); err != nil {
			t.Fatal(err)
		}
	}
	if inst := b.get(req.ID); inst.State != provider.Unknown || !strings.Contains(inst.Message, "terminating since") {
		t.Errorf("the instance is %+v", inst)
	}
	if inst := b.create(req); inst.State != provider.Unknown {
		t.Errorf("create returned %+v", inst)
	}
}

// smallPages lowers the limit of a paged list to two items.
type smallPages struct{ client.Client }

func (c smallPages) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	merged := (&client.ListOptions{}).ApplyOptions(options)
	merged.Limit = min(merged.Limit, 2)

	return c.Client.List(ctx, list, merged)
}

func TestListReadsAllPages(t *testing.T) {
	b := newBackend(t)
	b.client = smallPages{b.client}
	const pods = 5 // three pages
	template := b.request("template")
	b.create(template)
	pod := b.pod(template.ID)
	for i := range pods - 1 {
		clone := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
			Namespace: pod.Namespace, GenerateName: "clone-", Labels: pod.Labels, Annotations: pod.Annotations,
		}, Spec: pod.Spec}
		if err := b.client.Create(t.Context(), clone); err != nil {
			t.Fatalf("pod %d: %v", i, err)
		}
	}
	l, err := b.open(providertest.Cluster).List(t.Context())
	if err != nil || len(l.Instances) != pods {
		t.Errorf("the list has %d instances (%v)", len(l.Instances), err)
	}
}
