//go:build verify

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestComponents runs the components as separate processes. Its subtests share a control plane, in which Addons and
// leader elections are cluster-wide, so they run one at a time.
func TestComponents(t *testing.T) {
	t.Parallel()
	t.Run("AddonChangeReconcilesItsDependents", testAddonChangeReconcilesItsDependents)
	t.Run("AddonLifecycleWorksWithShippedRBAC", testAddonLifecycleWorksWithShippedRBAC)
	t.Run("APIServesItsJournalWithoutKubernetes", testAPIServesItsJournalWithoutKubernetes)
	t.Run("DevUsesAnExistingClusterAndTemporal", testDevUsesAnExistingClusterAndTemporal)
	t.Run("DeadProxiesAreWithdrawnWhileTemporalIsDown", testDeadProxiesAreWithdrawnWhileTemporalIsDown)
	t.Run("StarterServesHealthAndMetrics", testStarterServesHealthAndMetrics)
	t.Run("StarterWatchesOnlyTheGivenNamespaces", testStarterWatchesOnlyTheGivenNamespaces)
	t.Run("WorkerIsReadyWhileTemporalAnswers", testWorkerIsReadyWhileTemporalAnswers)
	t.Run("ComponentsWorkWithShippedRBAC", testComponentsWorkWithShippedRBAC)
	t.Run("ComponentsWaitForKubernetesAndTemporalAtStartup", testComponentsWaitForKubernetesAndTemporalAtStartup)
}

// component is a Fairlead process that serves metrics and health checks.
type component struct {
	metrics, health string
	out             *output
}

func startComponent(t *testing.T, name string, config *rest.Config, temporal, namespace string, args ...string) component {
	t.Helper()
	free := testutil.ReserveAddresses(t, 2)
	p := component{metrics: free[0], health: free[1]}
	p.out = launchComponent(t, name, config, temporal, namespace, append([]string{"--metrics-address", p.metrics, "--health-address", p.health}, args...)...)
	return p
}

// launchComponent runs a component until the test ends.
func launchComponent(t *testing.T, name string, config *rest.Config, temporal, namespace string, args ...string) *output {
	t.Helper()
	args = append([]string{
		name, "--kubeconfig", localtest.Kubeconfig(t, config), "--temporal-address", temporal, "--temporal-namespace", namespace,
	}, args...)
	out := &output{ready: make(chan struct{})}
	cmd := exec.Command(program, args...) // #nosec G204 -- the program under test
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = out, out, time.Second
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		kill := time.AfterFunc(downTimeout, func() { _ = cmd.Process.Kill() })
		defer kill.Stop()
		_ = cmd.Process.Signal(syscall.SIGTERM) // it may have exited
		if err := cmd.Wait(); err != nil || t.Failed() {
			t.Errorf("fairlead %s exited with %v\n%s", name, err, out)
		}
	})
	return out
}

func (p component) awaitHealth(t *testing.T, path string, want int) {
	t.Helper()
	awaitStatus(t, "http://"+p.health+path, want)
}

func (p component) awaitMetrics(t *testing.T, series ...string) {
	t.Helper()
	for _, name := range series {
		eventually.Sees(t, "/metrics has "+name, time.Minute, func() (bool, string) {
			_, body := get("http://" + p.metrics + "/metrics")
			return strings.Contains(body, "\n"+name), body
		})
	}
}

// awaitStatus waits until a GET of url returns the status want.
func awaitStatus(t *testing.T, url string, want int) {
	t.Helper()
	eventually.Sees(t, fmt.Sprintf("%s answers %d", url, want), time.Minute, func() (bool, string) {
		code, body := get(url)
		return code == want, fmt.Sprint(code, " ", body)
	})
}

// get returns the status and body of a response, or 0 and the error.
func get(url string) (code int, body string) {
	resp, err := http.Get(url) // #nosec G107 -- on loopback
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = resp.Body.Close() }()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		return resp.StatusCode, err.Error()
	}
	return resp.StatusCode, string(data)
}

// providersFile writes a providers file and returns its path.
func providersFile(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "providers.yaml")
	text := fmt.Sprintf(`providers:
  - {name: process, type: process, process: {stateDir: %q}}
  - {name: squid, type: kubernetes, kubernetes: {image: "localhost/squid:dev"}}
`, t.TempDir())
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
