//go:build verify

package install

import (
	"errors"
	"io"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/deploy/local/localtest"
)

func TestChartWithEveryOptionIsValid(t *testing.T) {
	t.Parallel()
	kube := localtest.Client(t, localtest.ControlPlane(t))
	run(t, "helm", "lint", "--strict", chartDir, "--kube-version=1.30.0", "--values=testdata/production.yaml")
	manifests := render(t, "--values=testdata/production.yaml", "--set=crds.install=false")
	for _, o := range decode[unstructured.Unstructured](t, manifests) {
		if o.GroupVersionKind().Group == "monitoring.coreos.com" { // CRDs of the Prometheus Operator
			if o.GetLabels()["release"] != "prometheus" {
				t.Errorf("%s has labels %v, want monitoring.labels", o.GetKind(), o.GetLabels())
			}
			continue
		}
		if err := kube.Create(t.Context(), &o, client.DryRunAll, client.FieldValidation("Strict")); client.IgnoreAlreadyExists(err) != nil {
			t.Errorf("%s %s: %v", o.GetKind(), o.GetName(), err)
		}
	}
	for _, d := range decode[appsv1.Deployment](t, manifests) {
		for _, container := range d.Spec.Template.Spec.Containers {
			run(t, localtest.Fairlead(t), append(container.Args, "--help")...) // fails on an unknown flag
		}
	}
}

func TestChartRejectsInvalidValues(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		"image.repository=":         "set image.repository",
		"api.replicas=2":            "requires leases.postgres.secret",
		"worker.replica=2":          "replica",
		"temporal.tls.enabled=true": "require temporal.address",
		"ingress.enabled=true":      "requires ingress.host",
	} {
		out, err := exec.Command(localtest.Program(t, "helm"), templateArgs("--set", value)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("--set %s: got %v, want an error with %q:\n%.600s", value, err, want, out)
		}
	}
}

// deploy/rbac/role.yaml is generated from markers in the code, but the chart's roles are not, so they can fall
// behind.
func TestChartGrantsEveryDeclaredPermission(t *testing.T) {
	t.Parallel()
	granted := permissions(t, render(t))
	for _, file := range []string{"role.yaml", "rendimiento-addons.yaml"} {
		if missing := permissions(t, readFile(t, "../../deploy/rbac/"+file)).Difference(granted); missing.Len() > 0 {
			t.Errorf("the chart's files/rbac.yaml lacks these permissions of %s: %q", file, sets.List(missing))
		}
	}
}

func TestInstallGuidePoolIsValidAndHasAProbeURL(t *testing.T) {
	t.Parallel()
	kube := localtest.Client(t, localtest.ControlPlane(t))
	pool := decode[unstructured.Unstructured](t, guidePool(t))[0]
	pool.SetNamespace("default")
	check(t, kube.Create(t.Context(), &pool, client.DryRunAll, client.FieldValidation("Strict")))
	if args := podTemplates(t)["worker"].Spec.Containers[0].Args; !slices.Contains(args, "--default-probe-url=https://checkip.amazonaws.com/") {
		t.Errorf("the worker's arguments are %q", args)
	}
}

func TestOnlyPodsWithoutDataAreSafeToEvict(t *testing.T) {
	t.Parallel()
	got := map[string]string{}
	for name, pod := range podTemplates(t, `--set-json=api.podAnnotations={"cluster-autoscaler.kubernetes.io/safe-to-evict":"false"}`) {
		got[name] = pod.Annotations["cluster-autoscaler.kubernetes.io/safe-to-evict"]
	}
	if diff := cmp.Diff(map[string]string{"starter": "true", "worker": "true", "gateway": "true", "api": "false", "temporal": ""}, got); diff != "" {
		t.Error(diff)
	}
}

func TestWorkerMayManagePodsInAProvidersNamespace(t *testing.T) {
	t.Parallel()
	manifests := render(t, "--values", tempFile(t, `
namespaces: [crawlers]
providers:
  - {name: a, type: kubernetes, kubernetes: {namespace: egress}}
  - {name: b, type: kubernetes, kubernetes: {namespace: egress}}
  - {name: c, type: kubernetes, kubernetes: {namespace: elsewhere, kubeconfig: /mnt/other}}
  - {name: d, type: kubernetes}
`))
	var namespaces []string
	for _, role := range decode[rbacv1.Role](t, manifests) {
		if slices.ContainsFunc(role.Rules, func(r rbacv1.PolicyRule) bool {
			return slices.Contains(r.Resources, "pods") && slices.Contains(r.Verbs, "create")
		}) {
			namespaces = append(namespaces, role.Namespace)
		}
	}
	if diff := cmp.Diff([]string{"crawlers", "egress"}, slices.Sorted(slices.Values(namespaces))); diff != "" {
		t.Error(diff)
	}
}

func TestOnlyTheGatewayMountsItsSecrets(t *testing.T) {
	t.Parallel()
	pods := podTemplates(t, "--values=testdata/production.yaml")
	secrets := map[string]string{} // by mount path
	for _, v := range pods["gateway"].Spec.Volumes {
		if v.Secret != nil {
			secrets["/mnt/"+v.Name+"/"] = v.Secret.SecretName
		}
	}
	got := map[string]string{}
	for _, arg := range pods["gateway"].Spec.Containers[0].Args {
		flag, value, _ := strings.Cut(arg, "=")
		if dir, key := path.Split(value); strings.HasPrefix(dir, "/mnt/") {
			got[flag] = secrets[dir] + "/" + key
		}
	}
	want := map[string]string{
		"--gateway-ca-cert": "crawl-ca/tls.crt", "--gateway-ca-key": "crawl-ca/tls.key", "--gateway-target-ca": "intranet-ca/ca.crt",
		"--gateway-tls-cert": "gateway-cert/tls.crt", "--gateway-tls-key": "gateway-cert/tls.key", "--gateway-clients": "selenium/clients.yaml",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	for name, pod := range pods {
		if name != "gateway" && slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Secret != nil && v.Secret.SecretName == "crawl-ca" }) {
			t.Errorf("%s mounts the interception CA", name)
		}
	}
}

// guidePool returns the manifest that the install guide applies.
func guidePool(t *testing.T) string {
	_, rest, _ := strings.Cut(readFile(t, "../../docs/operations/install.md"), "kubectl apply -f - <<YAML\n")
	manifest, _, found := strings.Cut(rest, "\nYAML\n")
	if !found || !strings.Contains(manifest, "kind: ProxyPool") {
		t.Fatal("docs/operations/install.md applies no ProxyPool")
	}
	return manifest
}

// podTemplates renders the chart and returns its pods by component.
func podTemplates(t *testing.T, args ...string) map[string]corev1.PodTemplateSpec {
	pods := map[string]corev1.PodTemplateSpec{}
	for _, d := range decode[appsv1.Deployment](t, render(t, append(args, "--set=crds.install=false")...)) {
		if d.Kind == "Deployment" {
			pods[d.Labels["app.kubernetes.io/component"]] = d.Spec.Template
		}
	}
	return pods
}

func permissions(t *testing.T, manifests string) sets.Set[string] {
	all := sets.New[string]()
	for _, role := range decode[rbacv1.Role](t, manifests) {
		for _, rule := range role.Rules {
			for _, resource := range rule.Resources {
				for _, verb := range rule.Verbs {
					all.Insert(verb + " " + resource)
				}
			}
		}
	}
	return all
}

func templateArgs(args ...string) []string {
	return append([]string{"template", "test", chartDir, "--namespace=default", "--kube-version=1.30.0", "--set=image.repository=localhost/fairlead"}, args...)
}

func render(t *testing.T, args ...string) string { return run(t, "helm", templateArgs(args...)...) }

// decode reads every YAML document as a T, ignoring unknown fields.
func decode[T any](t *testing.T, manifests string) (objects []T) {
	t.Helper()
	decoder := yaml.NewYAMLToJSONDecoder(strings.NewReader(manifests))
	for {
		var o T
		err := decoder.Decode(&o)
		if errors.Is(err, io.EOF) {
			return objects
		}
		check(t, err)
		objects = append(objects, o)
	}
}
