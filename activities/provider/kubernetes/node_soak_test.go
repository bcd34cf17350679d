//go:build soak && node

package kubernetes_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/kubernetes"
	"example.com/fairlead/activities/provider/providertest"
)

func TestSoakNodePodContract(t *testing.T) {
	providertest.Run(t, func(t *testing.T) providertest.Harness {
		t.Parallel() // the cases mostly wait for the kubelet, each in its own namespace
		cluster, namespace, _ := nodeBackend(t)
		c, err := client.New(cluster.Config, client.Options{})
		if err != nil {
			t.Fatal(err)
		}
		h := (&backend{t: t, client: c, namespace: namespace}).harness(func(b *backend, clusterID string) provider.Provider {
			p, err := kubernetes.New(b.client, kubernetes.Options{
				Settings:  kubernetes.Settings{Namespace: b.namespace, Image: nodeImage},
				ClusterID: clusterID,
			})
			if err != nil {
				t.Fatal(err)
			}
			return p
		})
		h.Place, h.Settle = namespace, nil
		h.Stop = func(t *testing.T, id provider.ID) {
			expirePod(t, c, client.ObjectKey{Namespace: namespace, Name: id.Name})
		}
		return h
	})
}

// expirePod makes the kubelet stop a pod permanently, by setting a deadline that has passed.
func expirePod(t *testing.T, c client.Client, key client.ObjectKey) {
	t.Helper()
	var pod corev1.Pod
	if err := c.Get(t.Context(), key, &pod); err != nil {
		t.Fatal(err)
	}
	before := pod.DeepCopy()
	pod.Spec.ActiveDeadlineSeconds = ptr.To[int64](1)
	if err := c.Patch(t.Context(), &pod, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
}
