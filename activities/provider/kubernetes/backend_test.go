package kubernetes_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/kubernetes"
	"example.com/fairlead/activities/provider/providertest"
	"example.com/fairlead/deploy/local/localtest"
)

// backend is one test's namespace on the real API server. There is no node, so tests write the status that a
// kubelet would.
type backend struct {
	t         *testing.T
	client    client.Client
	namespace string
}

func newBackend(t *testing.T) *backend {
	t.Helper()
	c := localtest.Client(t, localtest.ControlPlane(t))
	namespace := localtest.Namespace(t, c, "pods")
	// No controller runs that would create the default ServiceAccount.
	sa := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "default"}}
	if err := c.Create(t.Context(), sa); err != nil && !apierrors.IsAlreadyExists(err) {
		t.Fatal(err)
	}
	return &backend{t: t, client: c, namespace: namespace}
}

func (b *backend) open(clusterID string) provider.Provider {
	b.t.Helper()

	p, err := kubernetes.New(b.client, kubernetes.Options{
		Settings:  kubernetes.Settings{Namespace: b.namespace, Image: "localhost/squid:dev"},
		ClusterID: clusterID,
		Name:      "pods",
	})
	if err != nil {
		b.t.Fatal(err)
	}
	return p
}

func (b *backend) request(uid string) provider.Request {
	return providertest.Harness{Place: b.namespace}.Request(providertest.Cluster, uid)
}

func (b *backend) pod(id provider.ID) *corev1.Pod {
	b.t.Helper()
	var pod corev1.Pod
	if err := b.client.Get(b.t.Context(), client.ObjectKey{Namespace: b.namespace, Name: id.Name}, &pod); err != nil {
		b.t.Fatal(err)
	}
	return &pod
}

// setStatus writes what a kubelet or scheduler would.
func (b *backend) setStatus(t *testing.T, id provider.ID, status corev1.PodStatus) {
	t.Helper()
	pod := b.pod(id)
	before := pod.DeepCopy()
	pod.Status = status
	if err := b.client.Status().Patch(t.Context(), pod, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
}

func readyStatus() corev1.PodStatus {
	return corev1.PodStatus{
		Phase: corev1.PodRunning, PodIP: "10.244.0.7", PodIPs: []corev1.PodIP{{IP: "10.244.0.7"}},
		Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
	}
}

func (b *backend) create(req provider.Request) provider.Instance {
	b.t.Helper()
	inst, err := b.open(providertest.Cluster).Create(b.t.Context(), req)
	if err != nil {
		b.t.Fatal(err)
	}
	return inst
}

func (b *backend) get(id provider.ID) provider.Instance {
	b.t.Helper()
	inst, err := b.open(providertest.Cluster).Get(b.t.Context(), id)
	if err != nil {
		b.t.Fatal(err)
	}
	return inst
}
