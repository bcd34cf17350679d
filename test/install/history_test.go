//go:build verify

package install

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"example.com/fairlead/deploy/local/localtest"
)

func TestChartLinksTheUIAndRetainsOnlyItsOwnHistory(t *testing.T) {
	t.Parallel()

	for values, want := range map[string][]string{
		"temporal.uiURL=null":                               {"api --temporal-ui-url=http://127.0.0.1:8233", "starter --temporal-retention=168h", "starter --temporal-ui-url=http://127.0.0.1:8233"},
		"temporal.address=t:7233":                           nil,
		"temporal.address=t:7233,temporal.uiURL=https://ui": {"api --temporal-ui-url=https://ui", "starter --temporal-ui-url=https://ui"},
	} {
		var got []string

		for name, pod := range podTemplates(t, "--set="+values) {
			for _, arg := range pod.Spec.Containers[0].Args {
				if strings.HasPrefix(arg, "--temporal-ui-url") || strings.HasPrefix(arg, "--temporal-retention") {
					got = append(got, name+" "+arg)
					run(t, localtest.Fairlead(t), name, arg, "--help") // fails on an unknown flag
				}
			}
		}

		slices.Sort(got)

		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", values, diff)
		}
	}
}

func TestTheChartsTemporalDoesNotContactItsVendor(t *testing.T) {
	t.Parallel()

	const want = "--dynamic-config-value=frontend.enableServerVersionCheck=false"
	if got := podTemplates(t)["temporal"].Spec.Containers[0].Args; !slices.Contains(got, want) {
		t.Errorf("arguments = %q, want %s", got, want)
	}
}

func TestWithoutAClusterTemporalHasAClaimIfTheLeaseStoreHasOne(t *testing.T) {
	t.Parallel()

	for values, want := range map[string]map[string]string{
		"addons.enabled=false":                     {"leases": "", "temporal": ""},
		"leases.volume.storageClass=fast":          {"leases": "fast", "temporal": "fast"},
		"leases.postgres.secret=postgres":          {},
		"leases.volume.existingClaim=mine":         {},
		"temporal.evaluation.volume.enabled=false": {"leases": ""},
	} {
		classes := map[string]string{}

		for _, claim := range decode[corev1.PersistentVolumeClaim](t, render(t, "--set=crds.install=false,"+values)) {
			if claim.Kind == "PersistentVolumeClaim" {
				classes[claim.Labels["app.kubernetes.io/component"]] = ptr.Deref(claim.Spec.StorageClassName, "")
			}
		}

		if diff := cmp.Diff(want, classes); diff != "" {
			t.Errorf("%s: classes of the claims (-want +got):\n%s", values, diff)
		}
	}
}

// A bad self-upgrade could not be rolled back without Temporal.
func TestANewImageDoesNotRestartTemporal(t *testing.T) {
	t.Parallel()

	if diff := cmp.Diff(podTemplates(t)["temporal"], podTemplates(t, "--set=image.tag=next")["temporal"]); diff != "" {
		t.Errorf("Temporal's pod has changed (-before +after):\n%s", diff)
	}
}

// This test is not parallel, because it sets the cluster's default StorageClass.
func TestTemporalHasAClaimOnlyWhereItCanBind(t *testing.T) {
	// olderValues is what `helm upgrade --reuse-values` passes from a chart without the setting.
	const olderValues = "temporal.evaluation.volume=null"

	config := localtest.ControlPlane(t)
	kube := localtest.Client(t, config)
	wantClaim := func(values, want string) {
		t.Helper()

		got := ""

		for _, v := range podTemplates(t, "--dry-run=server", "--kubeconfig="+localtest.Kubeconfig(t, config), "--set="+values)["temporal"].Spec.Volumes {
			if v.PersistentVolumeClaim != nil {
				got = v.PersistentVolumeClaim.ClaimName
			}
		}

		if got != want {
			t.Errorf("%s: claim = %q, want %q", values, got, want)
		}
	}

	wantClaim(olderValues, "")
	wantClaim("temporal.evaluation.volume.storageClass=fast", "test-fairlead-temporal")
	wantClaim("temporal.evaluation.volume.existingClaim=mine", "mine")

	class := &storagev1.StorageClass{
		ObjectMeta:  metav1.ObjectMeta{Name: "standard", Annotations: map[string]string{"storageclass.kubernetes.io/is-default-class": "true"}},
		Provisioner: "example.com/disk",
	}
	check(t, kube.Create(t.Context(), class))
	t.Cleanup(func() { check(t, kube.Delete(context.Background(), class)) })

	wantClaim(olderValues, "test-fairlead-temporal")
	wantClaim("temporal.evaluation.volume.enabled=false", "")
	wantClaim("leases.volume.storageClass=standard", "test-fairlead-temporal")
	wantClaim("addons.enabled=false", "")
	wantClaim("leases.postgres.secret=postgres", "")

	// The claim of 0.12.0 names no class. A rollback would remove the field, which Kubernetes refuses.
	manifests := render(t, "--dry-run=server", "--kubeconfig="+localtest.Kubeconfig(t, config), "--set=crds.install=false,leases.volume.storageClass=standard")

	for _, claim := range decode[corev1.PersistentVolumeClaim](t, manifests) {
		if claim.Name == "test-fairlead-temporal" && claim.Spec.StorageClassName != nil {
			t.Errorf("class of Temporal's claim = %q, want none", *claim.Spec.StorageClassName)
		}
	}
}
