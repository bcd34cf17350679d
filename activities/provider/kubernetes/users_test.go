package kubernetes_test

import (
	"context"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"example.com/fairlead/activities/provider/providertest"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/proxies/secrets"
)

func TestCredentialsAreInTheSecretOnlyAndHashed(t *testing.T) {
	b := newBackend(t)
	req := b.request("a")
	req.Credentials = &secrets.Credentials{Username: "crawler", Password: "canary"}
	b.create(req)
	pod := b.pod(req.ID)
	if strings.Contains(pod.String(), "canary") || !strings.Contains(pod.Annotations["crawl.example.com/squid.conf"], "basic_ncsa_auth") {
		t.Errorf("the pod is %v", pod)
	}
	var s corev1.Secret
	key := client.ObjectKeyFromObject(pod)
	if err := b.client.Get(t.Context(), key, &s); err != nil {
		t.Fatal(err)
	}
	user, hash, _ := strings.Cut(strings.TrimSpace(string(s.Data["users"])), ":")
	if err := bcrypt.CompareHashAndPassword([]byte(hash), []byte("canary")); err != nil || user != "crawler" {
		t.Errorf("the Secret has user %q: %v", user, err)
	}
	if len(s.OwnerReferences) != 1 || s.OwnerReferences[0].UID != pod.UID {
		t.Errorf("the owners of the Secret are %v", s.OwnerReferences)
	}

	// A retry completes a Create that was interrupted after it created the pod.
	if err := b.client.Delete(t.Context(), &s); err != nil {
		t.Fatal(err)
	}
	b.create(req)
	if err := b.client.Get(t.Context(), key, &s); err != nil {
		t.Error(err)
	}
	// The Secret of a previous pod is not reused.
	if err := b.client.Delete(t.Context(), pod, client.GracePeriodSeconds(0)); err != nil {
		t.Fatal(err)
	}
	b.create(req)
	var again corev1.Secret
	if err := b.client.Get(t.Context(), key, &again); err != nil || again.UID == s.UID {
		t.Errorf("the new pod has the old Secret (%v)", err)
	}

	if err := b.open(providertest.Cluster).Delete(t.Context(), req.ID); err != nil {
		t.Fatal(err)
	}
	if err := b.client.Get(t.Context(), key, &again); !apierrors.IsNotFound(err) {
		t.Errorf("the Secret outlives its instance: %v", err)
	}
}

// The garbage collector may delete the previous pod's Secret while Create replaces it.
func TestStaleSecretDeletedConcurrentlyIsReplaced(t *testing.T) {
	remove := func(ctx context.Context, c client.Client, o client.Object) {
		secret := &corev1.Secret{}
		secret.Namespace, secret.Name = o.GetNamespace(), o.GetName()
		if err := c.Delete(ctx, secret); err != nil {
			t.Error(err)
		}
	}
	for when, funcs := range map[string]interceptor.Funcs{
		"before it is read": {Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
			if _, ok := o.(*corev1.Secret); ok {
				o.SetNamespace(key.Namespace)
				o.SetName(key.Name)
				remove(ctx, c, o)
			}
			return c.Get(ctx, key, o, opts...)
		}},
		"before it is deleted": {Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
			if _, ok := o.(*corev1.Secret); ok {
				remove(ctx, c, o)
			}
			return c.Delete(ctx, o, opts...)
		}},
	} {
		t.Run(when, func(t *testing.T) {
			b := newBackend(t)
			req := b.request("a")
			req.Credentials = &secrets.Credentials{Username: "crawler", Password: "canary"}
			b.create(req)
			if err := b.client.Delete(t.Context(), b.pod(req.ID), client.GracePeriodSeconds(0)); err != nil {
				t.Fatal(err)
			}
			watching, err := client.NewWithWatch(localtest.ControlPlane(t), client.Options{})
			if err != nil {
				t.Fatal(err)
			}
			racing := &backend{t: t, client: interceptor.NewClient(watching, funcs), namespace: b.namespace}
			if _, err := racing.open(providertest.Cluster).Create(t.Context(), req); err != nil {
				t.Fatal(err)
			}
			pod := b.pod(req.ID)
			var s corev1.Secret
			if err := b.client.Get(t.Context(), client.ObjectKeyFromObject(pod), &s); err != nil {
				t.Fatalf("the pod's Secret is missing: %v", err)
			}
			if len(s.OwnerReferences) != 1 || s.OwnerReferences[0].UID != pod.UID {
				t.Errorf("the owners of the Secret are %v", s.OwnerReferences)
			}
		})
	}
}
