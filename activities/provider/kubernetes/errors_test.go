package kubernetes_test

import (
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/providertest"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestAPIErrorsAreClassified(t *testing.T) {
	b := newBackend(t)
	t.Run("an invalid node selector is permanent", func(t *testing.T) {
		req := b.request("invalid")
		req.Spec.Kubernetes = &crawl.KubernetesSettings{NodeSelector: map[string]string{"a b": "c"}}
		_, err := b.open(providertest.Cluster).Create(t.Context(), req)
		if !errors.Is(err, provider.ErrPermanent) {
			t.Error(err)
		}
	})
	t.Run("a namespace that is not there yet is transient", func(t *testing.T) {
		req := b.request("nowhere")
		req.Place = "nowhere"
		if _, err := b.open(providertest.Cluster).Create(t.Context(), req); !errors.Is(provider.Class(err), provider.ErrTransient) {
			t.Error(err)
		}
	})
	t.Run("a user without rights is permanent", func(t *testing.T) {
		config := localtest.ControlPlane(t)
		config.Impersonate.UserName = "nobody"
		c, err := client.New(config, client.Options{})
		if err != nil {
			t.Fatal(err)
		}
		p := (&backend{t: t, client: c, namespace: b.namespace}).open(providertest.Cluster)
		if _, err := p.Create(t.Context(), b.request("denied")); !errors.Is(err, provider.ErrPermanent) {
			t.Error(err)
		}
		if s := p.Check(t.Context())[0]; s.Ready || s.Reason != "Forbidden" {
			t.Errorf("the verdict is %+v", s)
		}
	})
	t.Run("a namespace whose ServiceAccount is not there yet is transient", func(t *testing.T) {
		fresh := newBackend(t)
		account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: fresh.namespace, Name: "default"}}
		if err := fresh.client.Delete(t.Context(), account); err != nil {
			t.Fatal(err)
		}
		eventually.Until(t, "the missing account refuses", func() bool {
			req := fresh.request("young")
			_, err := fresh.open(providertest.Cluster).Create(t.Context(), req)
			if err == nil { // The admission plugin has not seen the deletion of the account yet.
				if err := fresh.client.Delete(t.Context(), fresh.pod(req.ID), client.GracePeriodSeconds(0)); err != nil {
					t.Fatal(err)
				}
				return false
			}
			if !errors.Is(provider.Class(err), provider.ErrTransient) {
				t.Fatalf("error = %v, want a transient one", err)
			}
			return true
		})
	})
	t.Run("an exhausted ResourceQuota is a quota error", func(t *testing.T) {
		full := newBackend(t)
		quota := &corev1.ResourceQuota{
			ObjectMeta: metav1.ObjectMeta{Namespace: full.namespace, Name: "none"},
			Spec:       corev1.ResourceQuotaSpec{Hard: corev1.ResourceList{corev1.ResourcePods: resource.MustParse("0")}},
		}
		if err := full.client.Create(t.Context(), quota); err != nil {
			t.Fatal(err)
		}
		quota.Status.Hard = quota.Spec.Hard
		if err := full.client.Status().Update(t.Context(), quota); err != nil {
			t.Fatal(err)
		}
		eventually.Until(t, "the quota with unknown usage refuses", func() bool {
			req := full.request("unknown")
			_, err := full.open(providertest.Cluster).Create(t.Context(), req)
			if err == nil { // The admission plugin has not seen the quota yet.
				if err := full.client.Delete(t.Context(), full.pod(req.ID), client.GracePeriodSeconds(0)); err != nil {
					t.Fatal(err)
				}
			}
			return errors.Is(err, provider.ErrTransient)
		})
		// Write the usage in place of the quota controller.
		quota.Status = corev1.ResourceQuotaStatus{Hard: quota.Spec.Hard, Used: quota.Spec.Hard}
		if err := full.client.Status().Update(t.Context(), quota); err != nil {
			t.Fatal(err)
		}
		eventually.Until(t, "the quota refuses", func() bool {
			req := full.request("quota")
			_, err := full.open(providertest.Cluster).Create(t.Context(), req)
			if err == nil { // The admission plugin has not seen the quota's usage yet.
				if err := full.client.Delete(t.Context(), full.pod(req.ID), client.GracePeriodSeconds(0)); err != nil {
					t.Fatal(err)
				}
			}
			return errors.Is(err, provider.ErrQuotaExceeded)
		})
	})
	t.Run("a terminating namespace is transient", func(t *testing.T) {
		terminating := newBackend(t)
		if err := terminating.client.Delete(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: terminating.namespace}}); err != nil {
			t.Fatal(err)
		}
		if _, err := terminating.open(providertest.Cluster).Create(t.Context(), terminating.request("a")); !errors.Is(provider.Class(err), provider.ErrTransient) {
			t.Error(err)
		}
	})
}
