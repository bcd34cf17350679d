//go:build verify

package install

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/deploy/local/localtest"
)

func TestTheUpgradeCheckReportsEveryInvalidFile(t *testing.T) {
	t.Parallel()

	out, err := runUpgradeCheck(t, "--values", tempFile(t, `
api: {targets: [{target: shop.example, perMinut: 60}], catalog: "entriez: []"}
providers: [{name: squid, type: kubernetes, kubernetes: {kubeconfig: /mnt/other, imag: example.test/squid}}]
auth: {tokens: [{name: a, sha256: `+strings.Repeat("a", 64)+`, scopes: [read], quota: {leasez: 1}}]}
`))

	for _, typo := range []string{`"perMinut"`, "entriez", `"imag"`, "leasez"} {
		if err == nil || !strings.Contains(out, typo) {
			t.Errorf("got %v, want a failure that names %s:\n%s", err, typo, out)
		}
	}
}

func TestTheUpgradeCheckNeedsNoCredentials(t *testing.T) {
	t.Parallel()

	// The nulls are what `helm upgrade --reuse-values` passes from a chart without these settings.
	out, err := runUpgradeCheck(t, "--values=testdata/production.yaml", "--set=settings=null,upgradeCheck=null", "--values", tempFile(t, `
providers:
  - {name: a, type: kubernetes, kubernetes: {kubeconfig: /mnt/absent}}
  - {name: b, type: hetzner, hetzner: {tokenFile: /mnt/absent, locations: [fsn1], endpoint: "http://127.0.0.1:1"}}
  - {name: c, type: ec2, ec2: {credentialsFile: /mnt/absent, region: eu-west-1, endpoint: "http://127.0.0.1:1"}}
  - {name: d, type: gcp, gcp: {credentialsFile: /mnt/absent, project: crawl-project, endpoint: "http://127.0.0.1:1"}}
auth: {tokens: [{name: a, sha256: `+strings.Repeat("a", 64)+`, scopes: [read], byteLimit: {monthly: 5GB, resetDay: 15}}]}
`))
	if err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

func TestTheUpgradeCheckNamesAllowDestinations(t *testing.T) {
	t.Parallel()

	out, err := runUpgradeCheck(t, "--set=denyDestinations={192.168.0.0/16}")
	if err != nil || !strings.Contains(out, "omits 10.0.0.0/8") || !strings.Contains(out, "allowDestinations") {
		t.Errorf("got %v, want success and a warning:\n%s", err, out)
	}
}

func TestKubectlCanApplyTheRenderedCheckAgain(t *testing.T) {
	t.Parallel()

	config := localtest.ControlPlane(t)
	namespace := localtest.Namespace(t, localtest.Client(t, config), "check")

	for _, tag := range []string{"a", "b"} {
		manifests := render(t, "--namespace="+namespace, "--set=crds.install=false,image.tag="+tag, "--show-only=templates/check.yaml")

		out := run(t, "kubectl", "--kubeconfig", localtest.Kubeconfig(t, config), "apply", "--validate=false", "--filename", tempFile(t, manifests))
		if !strings.HasSuffix(out, " created\n") {
			t.Errorf("tag %s: want a new Job, got:\n%s", tag, out)
		}
	}
}

// Argo CD renders without a cluster, runs the hook before every sync, and has no timeout of its own.
func TestArgoCDRunsTheCheckWithTheStartersAccountAndADeadline(t *testing.T) {
	t.Parallel()

	type order struct{ phase, wave string }

	job := decode[batchv1.Job](t, render(t, "--set=crds.install=false", "--show-only=templates/check.yaml"))[1]
	if account := job.Spec.Template.Spec.ServiceAccountName; account != "test-fairlead-starter" {
		t.Errorf("serviceAccountName = %q, want the starter's", account)
	}

	if job.Spec.ActiveDeadlineSeconds == nil {
		t.Error("the Job has no activeDeadlineSeconds")
	}

	got := map[string]order{}

	for _, o := range decode[metav1.PartialObjectMetadata](t, render(t, "--set=crds.install=false")) {
		if wave := o.Annotations["argocd.argoproj.io/sync-wave"]; wave != "" {
			got[o.Kind+" "+o.Labels["app.kubernetes.io/component"]] = order{o.Annotations["argocd.argoproj.io/hook"], wave}
		}
	}

	want := map[string]order{"ServiceAccount starter": {"", "-2"}, "Secret check": {"Sync", "-1"}, "Job check": {"Sync", "-1"}}
	if !maps.Equal(got, want) {
		t.Errorf("phases and waves = %v, want %v", got, want)
	}
}

// runUpgradeCheck runs the command of the chart's hook on the files that the hook mounts.
func runUpgradeCheck(t *testing.T, helmArgs ...string) (string, error) {
	manifests := render(t, append(helmArgs, "--set=crds.install=false", "--show-only=templates/check.yaml")...)
	dir := t.TempDir()

	for name, content := range decode[corev1.Secret](t, manifests)[0].StringData {
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}

	args := decode[batchv1.Job](t, manifests)[1].Spec.Template.Spec.Containers[0].Args
	for i := range args {
		args[i] = strings.Replace(args[i], "/mnt/config", dir, 1)
	}

	out, err := exec.CommandContext(t.Context(), localtest.Fairlead(t), args...).CombinedOutput()

	return string(out), err
}
