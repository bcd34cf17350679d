package cluster_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	authentication "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"example.com/fairlead/internal/addons/cluster"
)

func TestOpenImpersonatesTheIdentity(t *testing.T) {
	w := newWorld(t)
	const identity = "system:serviceaccount:fairlead-system:rendimiento-addons"
	as, err := cluster.Open(w.config, identity)
	w.must(err)
	want := authentication.UserInfo{
		Username: identity,
		Groups:   []string{"system:serviceaccounts", "system:serviceaccounts:fairlead-system", "system:authenticated"},
	}

	var typed authentication.SelfSubjectReview
	w.must(as.Client.Create(t.Context(), &typed))
	if diff := cmp.Diff(want, typed.Status.UserInfo); diff != "" {
		t.Errorf("the typed client is (-want +got):\n%s", diff)
	}
	raw, err := as.Dynamic.Resource(authentication.SchemeGroupVersion.WithResource("selfsubjectreviews")).Create(t.Context(),
		&unstructured.Unstructured{Object: map[string]any{"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}}, metav1.CreateOptions{})
	w.must(err)
	var untyped authentication.SelfSubjectReview
	w.must(runtime.DefaultUnstructuredConverter.FromUnstructured(raw.Object, &untyped))
	if diff := cmp.Diff(want, untyped.Status.UserInfo); diff != "" {
		t.Errorf("the dynamic client is (-want +got):\n%s", diff)
	}
	if w.config.Impersonate.UserName != "" {
		t.Error("Open modified the caller's config")
	}
}

func TestOpenWithoutIdentityDoesNotImpersonate(t *testing.T) {
	w := newWorld(t)
	var want, got authentication.SelfSubjectReview
	w.must(w.admin.Create(t.Context(), &want))
	w.must(w.Client.Create(t.Context(), &got))
	if diff := cmp.Diff(want.Status.UserInfo.Username, got.Status.UserInfo.Username); diff != "" {
		t.Errorf("(-own +got):\n%s", diff)
	}
}
