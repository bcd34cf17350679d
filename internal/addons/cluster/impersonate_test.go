package cluster_test

import (
	"strings"
	"testing"

	"helm.sh/helm/v3/pkg/release"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/cluster"
)

// Helm's storage driver drops the caller's context, so it is the likeliest way back to the default identity.
func TestHelmRecordsAreWrittenAsTheAddonsAccount(t *testing.T) {
	config := localtest.ControlPlane(t)
	admin := localtest.Client(t, config)
	namespace := localtest.Namespace(t, admin, "team")
	if err := admin.Create(t.Context(), &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "idle"}}); err != nil {
		t.Fatal(err)
	}
	config.Wrap(account.Require)
	c, err := cluster.Open(config, "")
	if err != nil {
		t.Fatal(err)
	}
	record := &release.Release{Name: "web", Namespace: namespace, Version: 1, Info: &release.Info{Status: release.StatusDeployed}}
	for name, want := range map[string]string{"idle": `:idle" cannot list resource "secrets"`, "missing": "/missing does not exist"} {
		ctx := account.With(t.Context(), &addons.Addon{Spec: addons.AddonSpec{ServiceAccountRef: &addons.ServiceAccountRef{Namespace: namespace, Name: name}}})
		if err := c.AddHelmRelease(ctx, record); !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("as %s: %v, want a refusal with %q", name, err, want)
		}
	}

	if err := c.AddHelmRelease(t.Context(), record); err == nil || !strings.Contains(err.Error(), "without the identity") {
		t.Errorf("without an identity: %v, want a refusal", err)
	}

	if err := c.AddHelmRelease(account.Unconfined(t.Context()), record); err != nil {
		t.Errorf("unconfined: %v", err)
	}
}
