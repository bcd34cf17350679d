//go:build soak

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"time"

	temporalclient "go.temporal.io/sdk/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/compat"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// TestSoakCompatUpgradeDuringReplacement upgrades while one proxy is at rest, the replacement of another drains, and that
// of a third waits for the cloud to confirm its new instance.
func TestSoakCompatUpgradeDuringReplacement(t *testing.T) {
	t.Parallel()
	compat.Since(compat.V010).ByDefault(compat.Milestones...).Run(t, upgradeDuringReplacement)
}

func upgradeDuringReplacement(t *testing.T, release compat.Release) {
	t.Parallel()

	s := startReplacementStack(t, release)
	draining := s.create("draining")
	lease, _ := s.acquire(`{"ttlSeconds":900}`)
	resting := s.create("resting")
	replaced := []string{draining}

	// The first release has no cloud provider.
	if s.cloud != nil {
		replaced = append(replaced, s.create(inCloud))
		s.cloud.stall()
	}

	leased := s.proxy(draining).Status.ProviderID
	atRest := s.instancesOf(resting)
	s.beginReplacements(replaced)
	operations := s.trackOperations(replaced)

	var runs []compat.Run

	for _, name := range append(replaced, resting) {
		runs = append(runs, compat.Track(t, s.serverTemporal(), s.proxyWorkflow(name)))
	}

	s.stop()

	if s.cloud != nil {
		s.cloud.resume()
	}

	s.program = program
	s.start()

	for _, run := range runs {
		run.AwaitUpgrade(t, s.serverTemporal(), release.RestartsProxies())
	}

	// A restarted workflow must resume the drain, and not skip it.
	eventually.Within(t, "the replacement waits for the lease", time.Minute, func() bool { return s.waitsForDrain(draining) })

	if got := s.proxy(draining).Status; got.Phase != crawl.PhaseDraining || got.ProviderID != leased {
		t.Errorf("the leased proxy is %s on instance %s, want Draining on %s", got.Phase, got.ProviderID, leased)
	}

	s.release(lease)

	for _, name := range replaced {
		instance := s.awaitReplaced(name, "first")

		// Releases before 0.8.0 ran no child workflows.
		if operation, found := operations[name]; found {
			operation.AwaitEnd(t, s.serverTemporal(), release.RestartsProxies())

			if !release.RestartsProxies() && instance.Workflow != operation.WorkflowID() {
				t.Errorf("%s was replaced by workflow %q, want the release's operation %q", name, instance.Workflow, operation.WorkflowID())
			}
		}
	}

	if got := s.instancesOf(resting); got != atRest {
		t.Errorf("the proxy at rest has the instances %s, want %s", got, atRest)
	}

	if s.cloud != nil && s.cloud.created() != s.wantCreated {
		t.Errorf("the cloud has created %d instances, want %d: %v", s.cloud.created(), s.wantCreated, s.cloud.resources())
	}

	s.checkNextReplacement(draining)
	s.deleteAll()
}

// beginReplacements waits until the first proxy drains, and the cloud has the request for the second one's new instance.
func (s *replacementStack) beginReplacements(names []string) {
	before := 0
	if s.cloud != nil {
		before = s.cloud.created()
	}

	for _, name := range names {
		s.kubectl("annotate", "proxy", name, crawl.AnnotationReplace+"=first")
	}

	s.kubectl("wait", "--for=jsonpath={.status.phase}=Draining", "--timeout=2m", "proxy/"+names[0])

	if s.cloud != nil {
		eventually.Within(s.t, "the new instance is requested", 2*time.Minute, func() bool { return s.cloud.created() == before+1 })
	}
}

// trackOperations returns the child workflow of each proxy, if the release runs any.
func (s *replacementStack) trackOperations(names []string) map[string]compat.Run {
	operations := map[string]compat.Run{}

	if s.from.AtLeast(compat.V080) {
		for _, name := range names {
			operations[name] = compat.Track(s.t, s.serverTemporal(), s.proxy(name).Status.Operation)
		}
	}

	return operations
}

// waitsForDrain reports whether the proxy's operation is running, and has scheduled the wait for its leases.
func (s *replacementStack) waitsForDrain(name string) bool {
	described, err := s.serverTemporal().DescribeWorkflow(s.t.Context(), s.proxy(name).Status.Operation, "")
	if err != nil || described.RawResponse.GetWorkflowExecutionInfo().GetCloseTime() != nil {
		return false
	}

	pending := described.RawResponse.GetPendingActivities()

	return len(pending) > 0 && pending[0].GetActivityType().GetName() == wire.ActivityDrained
}

func (s *replacementStack) checkNextReplacement(name string) {
	s.kubectl("annotate", "--overwrite", "proxy", name, crawl.AnnotationReplace+"=second")

	if got := s.awaitReplaced(name, "second").Workflow; !strings.HasPrefix(got, "proxy/default/"+name+"/replace/") {
		s.t.Errorf("the next instance's workflow = %q, want a replace operation", got)
	}
}

// deleteAll waits up to three minutes, until the create without a response can no longer land.
func (s *replacementStack) deleteAll() {
	s.kubectl("delete", "proxypools,proxies", "--all", "--cascade=foreground", "--timeout=4m")

	left := s.processes()
	if s.cloud != nil {
		left = append(left, s.cloud.resources()...)
	}

	if len(left) > 0 {
		s.t.Errorf("left after deletion: %v", left)
	}
}

// instancesOf identifies the instances of a proxy.
func (s *stack) instancesOf(name string) string {
	return s.kubectl("get", "proxy", name, "-o", "jsonpath={.status.providerID} {.status.ip} {.status.instances[*].incarnation}")
}

// awaitReplaced waits until a proxy is Ready after the given request for a replacement, and returns its only instance.
func (s *stack) awaitReplaced(name, request string) crawl.InstanceRecord {
	s.t.Helper()

	var status crawl.ProxyStatus

	eventually.Sees(s.t, name+" is replaced", 4*time.Minute, func() (bool, string) {
		status = s.proxy(name).Status
		return status.Phase == crawl.PhaseReady && status.ObservedReplace == request && len(status.Instances) == 1, fmt.Sprintf("%+v", status)
	})

	return status.Instances[0]
}

// serverTemporal returns a client for the Temporal of `fairlead server`. The compiled server accepts only its own
// certificate, and the Temporal CLI has none.
func (s *stack) serverTemporal() temporalclient.Client {
	s.t.Helper()

	file := filepath.Join(s.dir, "temporal", "tls.pem")

	pair, err := tls.LoadX509KeyPair(file, file)
	if errors.Is(err, fs.ErrNotExist) {
		return s.temporal()
	}

	if err != nil {
		s.t.Fatal(err)
	}

	config := &tls.Config{ServerName: "localhost", RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}}
	config.RootCAs.AddCert(pair.Leaf)

	return localtest.DialTemporal(s.t, s.temporalAddress, s.temporalNamespace, func(o *temporalclient.Options) { o.ConnectionOptions.TLS = config })
}
