//go:build soak

package install

import (
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
)

// The API and the gateway run as processes, with the chart's RBAC rules and Secrets.
func TestSoakCommandsWorkWithTheChartsPermissions(t *testing.T) {
	config := localtest.ControlPlane(t)
	kube := localtest.Client(t, config)
	admin := localtest.Kubeconfig(t, config)
	namespace := localtest.Namespace(t, kube, "chart")

	helm := func(args ...string) string {
		return run(t, "helm", append(args, "--kubeconfig", admin, "--namespace", namespace, "--no-hooks")...)
	}
	secret := func(name, key string) string {
		var s corev1.Secret
		check(t, kube.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "fairlead-" + name}, &s))

		return string(s.Data[key])
	}
	kubeconfigOf := func(account string) string {
		as := rest.CopyConfig(config)
		as.Impersonate.UserName = "system:serviceaccount:" + namespace + ":" + account

		return localtest.Kubeconfig(t, as)
	}

	t.Log(helm("install", "fairlead", chartDir, "--set=image.repository=localhost/fairlead,crds.install=false,addons.enabled=false"))
	defer helm("uninstall", "fairlead")

	// The starter generates the tokens and the CA.
	(&podless{t: t, kube: kube, kubeconfig: admin, namespace: namespace}).startStarter()

	ca := secret("generated-ca", "tls.crt")

	for _, step := range [][]string{{"upgrade", "fairlead", chartDir, "--reuse-values"}, {"rollback", "fairlead"}} {
		helm(step...)

		if secret("generated-ca", "tls.crt") != ca {
			t.Errorf("helm %s replaced the CA", step[0])
		}
	}

	api, gateway := adjacentAddresses(t)
	startDaemon(t, "api", nil, localtest.Fairlead(t), "api", "--only=proxies", "--kubeconfig", kubeconfigOf("fairlead-api"), "--http-address", api,
		"--temporal-address", testutil.ReserveAddress(t), "--system-namespace", namespace, "--import-namespace", namespace,
		"--leases", filepath.Join(t.TempDir(), "leases.db"), "--tokens", tempFile(t, secret("tokens", "tokens.yaml")),
		"--gateway-url=http://fairlead-gateway."+namespace+".svc:8091")
	startDaemon(t, "gateway", nil, localtest.Fairlead(t), "gateway", "--api-url=http://"+api, "--gateway-address", gateway,
		"--gateway-ca-cert", tempFile(t, ca), "--gateway-ca-key", tempFile(t, secret("generated-ca", "tls.key")))
	awaitOK(t, http.DefaultClient, "http://"+api+"/v1/gateway", "Authorization", "Bearer "+secret("tokens", "operator"))

	token := []string{"FAIRLEAD_API_URL=http://" + api, "FAIRLEAD_TOKEN_FILE=" + tempFile(t, secret("tokens", "operator"))}
	both := slices.Concat(token, []string{"KUBECONFIG=" + admin})
	pod := slices.Concat(token, []string{"KUBECONFIG=" + kubeconfigOf("crawler")})
	team := localtest.Kubeconfig(t, config)
	run(t, "kubectl", "--kubeconfig", team, "config", "set-context", "--current", "--namespace=team")

	importing := "pool import --timeout=0 vendor " + tempFile(t, "192.0.2.11:3128")

	for _, step := range []struct {
		env           []string
		command, want string
	}{
		{both, importing, "--pool default/vendor"},
		{both, "pool set default/vendor --price-per-gb 3.50 --currency USD", "default/vendor has these settings"},
		{both, importing + " --api-url=http://" + api, "--pool default/vendor"},
		{token, importing, "a --kubeconfig that may write"},
		{token, "pool delete vendor --yes", "a --kubeconfig that may write"},
		{nil, "pool delete vendor --yes --kubeconfig " + team, `pool "vendor" not found`},
		{both, "pool delete vendor --yes", "are deleted too.\nProxyPool default/vendor is deleted"},

		{token, importing, "--pool " + namespace + "/vendor"},
		{pod, importing, "--pool " + namespace + "/vendor"},
		{both, importing, "--pool " + namespace + "/vendor"},
		{token, "pool set vendor --max-leases 7", "maxLeases: 7"},
		{nil, "pool set vendor --max-leases 8 --kubeconfig " + admin, "maxLeases: 8"},
		{nil, "pool ls --kubeconfig " + admin, namespace + "/vendor"},
		{nil, "pool create own --provider typo --kubeconfig " + admin, "the workers report"},
		{token, "pool delete vendor --yes", namespace + "/vendor is deleted"},

		{token, "connect -- sh " + tempFile(t, `cat "$SSL_CERT_FILE"`), ca},
	} {
		cmd := exec.CommandContext(t.Context(), localtest.Fairlead(t), strings.Fields(step.command)...)
		cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "KUBECONFIG=" + os.DevNull}, step.env...)

		out, err := cmd.CombinedOutput()
		t.Logf("fairlead %s: %v\n%.700s", step.command, err, out)

		if !strings.Contains(string(out), step.want) {
			t.Errorf("fairlead %s does not print %q", step.command, step.want)
		}
	}
}

// adjacentAddresses stands in for the port forwards of 8090 and 8091.
func adjacentAddresses(t *testing.T) (first, second string) {
	reserved := map[uint16]string{}

	for {
		address := testutil.ReserveAddress(t)
		port := netip.MustParseAddrPort(address).Port()
		reserved[port] = address

		for _, low := range []uint16{port - 1, port} {
			if reserved[low] != "" && reserved[low+1] != "" {
				return reserved[low], reserved[low+1]
			}
		}
	}
}
