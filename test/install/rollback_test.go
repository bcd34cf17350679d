//go:build verify

package install

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// podless is a release in a cluster without a node.
type podless struct {
	t                     *testing.T
	kube                  client.Client
	kubeconfig, namespace string
}

func newPodless(t *testing.T) *podless {
	config := localtest.ControlPlane(t)
	kube := localtest.Client(t, config)

	return &podless{t: t, kube: kube, kubeconfig: localtest.Kubeconfig(t, config), namespace: localtest.Namespace(t, kube, "chart")}
}

func (p *podless) run(program string, args ...string) string {
	p.t.Helper()

	return run(p.t, program, append(args, "--kubeconfig", p.kubeconfig, "--namespace", p.namespace)...)
}

// deploy installs or upgrades the release.
func (p *podless) deploy(chart string, args ...string) {
	p.t.Helper()

	const values = "--set=image.repository=localhost/fairlead,crds.install=false,addons.enabled=false,upgradeCheck.enabled=false"

	p.run("helm", append([]string{"upgrade", "--install", "fairlead", chart, values}, args...)...)
}

// startStarter runs the release's starter as its pod would, but without Temporal. It returns once the Secrets exist.
func (p *podless) startStarter() *daemon {
	p.t.Helper()

	var (
		deployment appsv1.Deployment
		account    corev1.ServiceAccount
	)

	key := client.ObjectKey{Namespace: p.namespace, Name: "fairlead-starter"}
	check(p.t, p.kube.Get(p.t.Context(), key, &deployment))
	check(p.t, p.kube.Get(p.t.Context(), key, &account))

	config := localtest.AsServiceAccount(p.t, p.kube, localtest.ControlPlane(p.t), &account)
	command := append([]string{localtest.Fairlead(p.t)}, deployment.Spec.Template.Spec.Containers[0].Args...)
	command = append(command, "--kubeconfig", localtest.Kubeconfig(p.t, config),
		"--temporal-address", testutil.ReserveAddress(p.t), "--temporal-credential-file", tempFile(p.t, ""))

	starter := startDaemon(p.t, "starter", nil, command...)

	eventually.Sees(p.t, "the starter dials Temporal", timeout, func() (bool, string) {
		return strings.Contains(starter.log(), "Temporal is unavailable"), starter.log()
	})

	return starter
}

func (p *podless) secret(name string) (s corev1.Secret) {
	p.t.Helper()
	check(p.t, p.kube.Get(p.t.Context(), client.ObjectKey{Namespace: p.namespace, Name: "fairlead-" + name}, &s))

	return s
}

// awaitConsistent waits until the tokens file lists each token, and the reader's Secret has only the read token.
func (p *podless) awaitConsistent() {
	p.t.Helper()

	eventually.Sees(p.t, "the tokens file and the copy are current", timeout, func() (bool, string) {
		tokens := p.secret("tokens").Data

		for _, scope := range []string{"operator", "crawler", "read"} {
			if !strings.Contains(string(tokens["tokens.yaml"]), hashOf(tokens[scope])) {
				return false, "tokens.yaml lacks " + scope
			}
		}

		diff := cmp.Diff(map[string][]byte{"read": tokens["read"]}, p.secret("read-token").Data)

		return diff == "", diff
	})
}

func hashOf(token []byte) string { return fmt.Sprintf("%x", sha256.Sum256(token)) }

// generated returns the keys of both generated Secrets.
func (p *podless) generated() map[string][]byte {
	data := p.secret("tokens").Data
	maps.Copy(data, p.secret("generated-ca").Data)

	return data
}

func (p *podless) expectGenerated(after string, want map[string][]byte) {
	p.t.Helper()

	if diff := cmp.Diff(want, p.generated()); diff != "" {
		p.t.Fatalf("%s changed the generated Secrets (-want +got):\n%s", after, diff)
	}
}

// rotate replaces the operator and read tokens, and the CA, as the install guide says. It returns the generated keys.
func (p *podless) rotate() map[string][]byte {
	before := p.generated()

	p.run("kubectl", "patch", "secret", "fairlead-tokens", "--patch", `{"data":{"operator":null,"read":null}}`)
	p.run("kubectl", "delete", "secret", "fairlead-generated-ca", "--wait=false")
	p.run("kubectl", "wait", "--for=create", "secret/fairlead-generated-ca")
	p.awaitConsistent()

	after := p.generated()
	changed := map[string]bool{}

	for key, value := range after {
		changed[key] = string(value) != string(before[key])
	}

	want := map[string]bool{"crawler": false, "tokens.yaml": true, "tls.crt": true, "tls.key": true, "operator": true, "read": true}
	if diff := cmp.Diff(want, changed); diff != "" {
		p.t.Fatalf("keys that the rotation changed (-want +got):\n%s", diff)
	}

	return after
}

// expectSuppressed verifies that the API refuses a token, even if the tokens file lists it.
func (p *podless) expectSuppressed(token []byte) {
	p.t.Helper()

	if listed := string(p.secret("settings").Data["suppressed-tokens"]); !strings.Contains(listed, hashOf(token)) {
		p.t.Errorf("suppressed tokens = %q, want %s", listed, hashOf(token))
	}
}

func TestRotatedSecretsSurviveARollbackAndAnUninstall(t *testing.T) {
	t.Parallel()

	p := newPodless(t)
	p.deploy(chartDir, "--set=settings.writable=false")
	starter := p.startStarter()
	p.run("kubectl", "annotate", "secret", "fairlead-tokens", "example.test/copy-to=crawlers")

	original := p.generated()
	rotated := p.rotate()
	p.expectSuppressed(original["operator"])

	// A rollback must change nothing by itself, whether or not a starter would repair it.
	starter.stop()
	p.deploy(chartDir, "--set-json", `auth.tokens=[{"name":"shop","scopes":["read"],"sha256":"`+strings.Repeat("a", 64)+`"}]`)
	p.run("helm", "rollback", "fairlead", "1")
	p.expectGenerated("helm rollback", rotated)

	// Unlike the generated tokens, those of the values belong to a revision.
	if listed := string(p.secret("auth-tokens").Data["tokens.yaml"]); listed != "tokens: []" {
		t.Errorf("auth.tokens after the rollback = %q, want an empty list", listed)
	}

	p.run("helm", "uninstall", "fairlead")
	p.expectGenerated("helm uninstall", rotated)

	if got := p.secret("tokens").Annotations["example.test/copy-to"]; got != "crawlers" {
		t.Errorf("the user's annotation = %q, want crawlers", got)
	}
}

func TestTwoRendersAreEqual(t *testing.T) {
	t.Parallel()

	if diff := cmp.Diff(render(t, "--set=crds.install=false"), render(t, "--set=crds.install=false")); diff != "" {
		t.Errorf("the second render differs (-first +second):\n%s", diff)
	}
}

// The starter would replace the user's tokens file, and permanently retire its token named operator.
func TestRefusesToGenerateTokensInAUsersSecret(t *testing.T) {
	t.Parallel()

	config := localtest.ControlPlane(t)
	kube := localtest.Client(t, config)
	namespace := localtest.Namespace(t, kube, "own-tokens")

	own := &corev1.Secret{StringData: map[string]string{"tokens.yaml": "tokens: []", "read": "mine"}}
	own.Namespace = namespace
	own.Name = "test-fairlead-tokens"
	check(t, kube.Create(t.Context(), own))

	args := []string{"--dry-run=server", "--kubeconfig=" + localtest.Kubeconfig(t, config), "--namespace=" + namespace, "--set=crds.install=false"}

	out, err := exec.CommandContext(t.Context(), localtest.Program(t, "helm"), templateArgs(args...)...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "set auth.existingSecret") {
		t.Errorf("helm: %v: %.300s; want a refusal that names auth.existingSecret", err, out)
	}

	render(t, append(args, "--set=auth.existingSecret="+own.Name)...)
}

// The API would stop, and its new pod would wait for a Secret that only a starter creates.
func TestAnUpgradeNeedsAStarterUntilTheSecretsExist(t *testing.T) {
	t.Parallel()

	p := newPodless(t)
	p.deploy(chartDir)

	defer p.run("helm", "uninstall", "fairlead")

	args := templateArgs("--is-upgrade", "--dry-run=server", "--set=crds.install=false,starter.replicas=0", "--kubeconfig", p.kubeconfig, "--namespace", p.namespace)

	out, err := exec.CommandContext(t.Context(), localtest.Program(t, "helm"), args...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "starter.replicas must be at least 1") {
		t.Errorf("helm: %v: %.300s; want a refusal that names starter.replicas", err, out)
	}

	p.startStarter().stop()
	p.deploy(chartDir, "--set=starter.replicas=0")
}
