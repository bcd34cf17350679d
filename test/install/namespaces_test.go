//go:build verify

package install

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/deploy/local/localtest"
)

func TestAnUpgradeSkipsTheRolesOfADeletedNamespace(t *testing.T) {
	t.Parallel()

	config := localtest.ControlPlane(t)
	kube := localtest.Client(t, config)
	release := localtest.Namespace(t, kube, "release")
	pod := podTemplates(t, "--set=namespaces={default,deleted}")["starter"]
	check(t, kube.Create(t.Context(), &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: release, Name: "test-fairlead-starter"},
		Spec:       appsv1.DeploymentSpec{Replicas: new(int32(0)), Selector: &metav1.LabelSelector{MatchLabels: pod.Labels}, Template: pod},
	}))

	manifests := render(t, "--is-upgrade", "--dry-run=server", "--kubeconfig="+localtest.Kubeconfig(t, config), "--namespace="+release,
		"--set=crds.install=false,namespaces={default,deleted,new}")

	var got []string

	for _, role := range decode[rbacv1.Role](t, manifests) {
		if role.Kind == "Role" && strings.HasSuffix(role.Name, "-worker:proxies") {
			got = append(got, role.Namespace)
		}
	}

	if diff := cmp.Diff([]string{corev1.NamespaceDefault, "new"}, slices.Sorted(slices.Values(got))); diff != "" {
		t.Errorf("namespaces with the worker's Role (-want +got):\n%s", diff)
	}
}
