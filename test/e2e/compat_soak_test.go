//go:build soak

package e2e

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/deploy/local/temporal"
	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// contents is a kubectl output format that prints the name, UID and data of each object in a list.
const contents = `jsonpath={range .items[*]}{.metadata.name} {.metadata.uid} {.data}{"\n"}{end}`

// TestSoakCompatUpgrade creates proxies, add-ons and leases with a released binary, and checks that the
// current binary takes them over unchanged. `make compat` builds the releases and runs this test.
func TestSoakCompatUpgrade(t *testing.T) {
	t.Parallel()

	// 0.8.0 stored its proposals in a format of its own.
	compat.Since(compat.V010).ByDefault(compat.V010, compat.V080, compat.Newest).Run(t, upgradeFrom)
}

func upgradeFrom(t *testing.T, release compat.Release) {
	t.Parallel()

	s := newStackFor(t, release)
	s.flags = append(s.flags, "--addon-sweep-interval=2s")
	s.start()
	s.kubectl("apply", "-f", s.example("addon-chart.yaml"), "-f", s.example("addon-folder.yaml"))
	s.apply("test/e2e/testdata/compat-objects.yaml", "CHART_REPOSITORY", serveCompatChart(t))
	objects := []string{"proxy/demo", "radd/hello", "radd/team", "radd/generated"}
	s.kubectl(append([]string{"wait", "--for=condition=Ready", "--timeout=2m"}, objects...)...)
	finishProposal := s.beginProposal(release)
	leases := s.createLeaseState("demo")
	before := s.upgradeInvariants()
	run := compat.Track(t, s.temporal(), s.proxyWorkflow("demo"))
	s.stop()

	s.program = program
	s.start()
	s.checkLeaseState(leases)
	// Edit twice. The first edit may be handled by the workflow run that the released binary started, and the
	// second by the run that follows it.
	for _, value := range []string{"true", "false"} {
		s.patchAndReconcile(objects[0], `{"spec":{"attributes":{"edited":"`+value+`"}}}`)
		for _, addon := range objects[1:] {
			s.patchAndReconcile(addon, `{"spec":{"manualSync":`+value+`}}`)
		}
	}
	if diff := cmp.Diff(before, s.upgradeInvariants()); diff != "" {
		t.Errorf("the upgrade changed state (-before +after):\n%s", diff)
	}

	run.AwaitUpgrade(t, s.temporal(), release.RestartsProxies())
	finishProposal()

	// Restoring the generated password requires the render that the released binary stored.
	password := func() string {
		return s.kubectl("get", "secret", "generated", "--ignore-not-found", "-o", "jsonpath={.data.password}")
	}
	original := password()
	s.kubectl("delete", "secret", "generated", "--wait=false")
	eventually.Until(t, "the original password is restored", func() bool { return password() == original })

	// Release 0.13.0 began to store how each value was generated, so that the chart's next upgrade retains it.
	if release.AtLeast(compat.V0130) {
		s.patchAndReconcile("radd/generated", `{"spec":{"values":"edited: true"}}`)

		if password() != original {
			t.Error("an upgrade of the chart has replaced the generated password")
		}
	}

	s.kubectl("annotate", "radd", "generated", "rendimiento.ai/uninstall=true")
	s.kubectl(append([]string{"delete", "--timeout=3m"}, objects...)...)
	if left, secret := s.processes(), password(); len(left) > 0 || secret != "" {
		t.Errorf("left after deletion: processes %v, password %q", left, secret)
	}
}

// newStackFor returns a stack that runs a release's `fairlead dev`.
func newStackFor(t *testing.T, release compat.Release) *stack {
	create := newStack

	// The first release can start only the compiled Temporal server.
	if release == compat.V010 && temporal.ProgramIn(localtest.Dir(t)) == temporal.CLI {
		create = newStackOnSharedTemporal
	}

	s := create(t)
	s.program = localtest.Program(t, release.Program())

	return s
}

// proxyWorkflow returns the workflow ID of a Proxy in the default namespace.
func (s *stack) proxyWorkflow(name string) string {
	return wire.ProxyID(wire.ProxyRef{Namespace: "default", Name: name, UID: string(s.proxy(name).UID)})
}

// upgradeInvariants returns the state that an upgrade must not change.
func (s *stack) upgradeInvariants() map[string]string {
	s.t.Helper()
	return map[string]string{
		"processes":    strings.Join(s.processes(), "\n"),
		"instance":     s.kubectl("get", "proxy", "demo", "-o", "jsonpath={.status.ip} {.status.specHash} {.status.instances[*].incarnation}"),
		"secrets":      s.kubectl("get", "secrets", "generated", "login", "-o", contents),
		"hook":         s.kubectl("get", "configmap", "hook", "-o", "jsonpath={.metadata.uid} {.data}"),
		"chart":        s.kubectl("-n", "hello", "get", "configmaps,services", "-o", contents),
		"folder":       s.kubectl("-n", "team", "get", "configmaps,limitranges", "-o", contents),
		"sync history": s.kubectl("get", "radd", "hello", "team", "generated", "-o", "jsonpath={.items[*].status.history[*].at}"),
	}
}

// patchAndReconcile waits until the object is Ready at the patched generation.
func (s *stack) patchAndReconcile(object, patch string) {
	s.t.Helper()
	generation := s.kubectl("patch", object, "--type=merge", "--patch="+patch, "-o", "jsonpath={.metadata.generation}")
	eventually.Sees(s.t, object+" is Ready at generation "+generation, migrationTimeout, func() (bool, string) {
		status := s.kubectl("get", object, "-o", `jsonpath={.status.observedGeneration} {.status.conditions[?(@.type=="Ready")].status} {.status}`)
		return strings.HasPrefix(status, generation+" True "), status
	})
}

// serveCompatChart returns the URL of a repository with a chart that has a random password and a hook.
func serveCompatChart(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, args := range [][]string{{"package", "test/e2e/testdata/compat", "--destination", dir}, {"repo", "index", dir}} {
		if out, err := exec.Command(localtest.Program(t, "helm"), args...).CombinedOutput(); err != nil {
			t.Fatalf("helm %v: %v\n%s", args, err, out)
		}
	}
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(server.Close)
	return server.URL
}
