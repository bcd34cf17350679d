//go:build verify

package install

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/deploy/local/localtest"
)

const (
	openShiftAPI     = "--api-versions=security.openshift.io/v1"
	autopilotWebhook = "sasecret-redacter.config.common-webhooks.networking.gke.io"
)

func TestEachProviderGetsTheListsThatItLacks(t *testing.T) {
	t.Parallel()

	for values, want := range map[string]string{
		"{}":                                 "{}",
		"{denyDestinations: [192.0.2.0/24]}": "{denyDestinations: [192.0.2.0/24]}",
		"{denyDestinations: []}":             "{denyDestinations: []}",
		"{allowDestinations: [10.1.2.3]}":    "{allowDestinations: [10.1.2.3]}",

		"{denyDestinations: [192.0.2.0/24], allowDestinations: [10.1.2.3], providers: [{name: squid, type: kubernetes, kubernetes: {allowDestinations: []}}]}": "{denyDestinations: [192.0.2.0/24], allowDestinations: []}",
	} {
		var got, wanted any

		config := decode[corev1.ConfigMap](t, render(t, "--show-only=templates/config.yaml", "--values", tempFile(t, values)))[0]
		check(t, yaml.Unmarshal([]byte(config.Data["providers.yaml"]), &got))
		check(t, yaml.Unmarshal([]byte("providers: [{name: squid, type: kubernetes, kubernetes: "+want+"}]"), &wanted))

		if diff := cmp.Diff(wanted, got); diff != "" {
			t.Errorf("with %s (-want +got):\n%s", values, diff)
		}
	}
}

func TestOpenShiftAssignsTheIDs(t *testing.T) {
	t.Parallel()

	fixed := [3]int64{65532, 65532, 65532}

	for args, want := range map[string][3]int64{
		"":                                    fixed,
		openShiftAPI:                          {},
		"--set=platform.openShift=true":       {},
		openShiftAPI + " --set=platform=null": {},
		openShiftAPI + " --set=platform.openShift=false":            fixed,
		openShiftAPI + " --set=podSpec.securityContext.runAsUser=7": {7},
	} {
		wantIDs(t, want, strings.Fields(args)...)
	}
}

func TestReleaseThatOpenShiftAdmitsRetainsItsIDs(t *testing.T) {
	t.Parallel()

	config := localtest.ControlPlane(t)
	kube := localtest.Client(t, config)
	namespace := "--namespace=" + localtest.Namespace(t, kube, "openshift")
	upgrade := []string{namespace, openShiftAPI, "--dry-run=server", "--kubeconfig", localtest.Kubeconfig(t, config)}

	installed := decode[appsv1.Deployment](t, render(t, namespace, "--show-only=templates/deployments.yaml"))
	api := &installed[slices.IndexFunc(installed, func(d appsv1.Deployment) bool { return d.Kind == "Deployment" && d.Name == "test-fairlead-api" })]
	check(t, kube.Create(t.Context(), api))
	wantIDs(t, [3]int64{65532, 65532, 65532}, upgrade...)

	// A release with a user of its own retains the chart's groups.
	api.Spec.Template.Spec.SecurityContext.RunAsUser = new(int64(1001))
	check(t, kube.Update(t.Context(), api))
	wantIDs(t, [3]int64{1001, 65532, 65532}, append(upgrade, "--set=podSpec.securityContext.runAsUser=1001")...)

	// The upgrade repairs a release that never had a pod.
	api.Status.Conditions = []appsv1.DeploymentCondition{{
		Type: appsv1.DeploymentReplicaFailure, Status: "True", Message: `pods "api-" is forbidden: unable to validate against any security context constraint`,
	}}
	check(t, kube.Status().Update(t.Context(), api))
	wantIDs(t, [3]int64{}, upgrade...)
}

func TestWorkerRequestsStorageOnlyOnAutopilot(t *testing.T) {
	t.Parallel()

	config := localtest.ControlPlane(t)
	gke := "--api-versions=auto.gke.io/v1 --dry-run=server --kubeconfig=" + localtest.Kubeconfig(t, config)

	want := func(args, storage string) {
		t.Helper()

		got := map[string]string{}

		for name, pod := range podTemplates(t, strings.Fields(args)...) {
			r := pod.Spec.Containers[0].Resources
			got[name] = r.Requests.StorageEphemeral().String() + "/" + r.Limits.StorageEphemeral().String()
		}

		if diff := cmp.Diff(map[string]string{"worker": storage, "api": "0/0", "starter": "0/0", "gateway": "0/0", "temporal": "0/0"}, got); diff != "" {
			t.Errorf("with %s, requests and limits (-want +got):\n%s", args, diff)
		}
	}

	want(gke, "0/0") // a Standard cluster
	want("--set=platform.autopilot=true", "4Gi/4Gi")
	want("--set=platform.autopilot=true,worker.resources.limits.ephemeral-storage=2Gi", "0/2Gi")

	check(t, localtest.Client(t, config).Create(t.Context(), &admissionv1.MutatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: autopilotWebhook}}))
	want(gke, "4Gi/4Gi")
	want(gke+" --set=platform.autopilot=false", "0/0")
}

// wantIDs checks runAsUser, runAsGroup and fsGroup in every pod of the chart. A missing ID counts as 0.
func wantIDs(t *testing.T, want [3]int64, args ...string) {
	t.Helper()

	got := map[string][3]int64{}

	// A Job has its pod at the same path as a Deployment.
	for _, d := range decode[appsv1.Deployment](t, render(t, append(args, "--set=crds.install=false")...)) {
		if c := d.Spec.Template.Spec.SecurityContext; c != nil {
			got[d.Labels["app.kubernetes.io/component"]] = [3]int64{ptr.Deref(c.RunAsUser, 0), ptr.Deref(c.RunAsGroup, 0), ptr.Deref(c.FSGroup, 0)}
		}
	}

	all := map[string][3]int64{"starter": want, "worker": want, "api": want, "gateway": want, "temporal": want, "check": want}
	if !maps.Equal(got, all) {
		t.Errorf("with %q, IDs = %v, want %v in each of six pods", args, got, want)
	}
}
