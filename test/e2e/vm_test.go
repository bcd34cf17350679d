//go:build verify

package e2e

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/gcp"
	"example.com/fairlead/activities/provider/kubernetes"
	"example.com/fairlead/activities/provider/process"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// runGCPExample creates, replaces and deletes the example VM. The stack must run with --gcp-emulator.
func runGCPExample(t *testing.T, s *stack) {
	builders := provider.NamesOnly(process.Type, kubernetes.Type)
	builders[gcp.Type] = gcp.Builder(s.kubectl("get", "namespace", "kube-system", "--output=jsonpath={.metadata.uid}"))
	registry, err := provider.Load(filepath.Join(s.dir, "providers.yaml"), builders, localtest.Quiet())
	if err != nil {
		t.Fatal(err)
	}
	cloud, err := registry.Get("gcp")
	if err != nil {
		t.Fatal(err)
	}
	expectVMs := func(want int) {
		t.Helper()
		if listing, err := cloud.List(t.Context()); err != nil || len(listing.Instances) != want {
			t.Errorf("the project has %+v, %v, want %d instances", listing, err, want)
		}
	}

	s.createAndReplaceVM("gcp", s.echo)
	expectVMs(1)
	s.kubectl("delete", "-f", s.example("proxy-gcp.yaml"), "--timeout=5m")
	expectVMs(0)
}

// createAndReplaceVM applies a VM example, uses it, changes its Secret,
// and uses the replacement.
func (s *stack) createAndReplaceVM(kind, echo string) {
	s.t.Helper()
	example := s.example("proxy-" + kind + ".yaml")
	s.kubectl("apply", "-f", example)
	s.useVM(kind, echo)
	first := s.vmIncarnation(kind)
	setting := map[string]string{"gcp": "change-this-password", "kvm": "cache deny all"}[kind]
	s.apply(example, setting, setting+map[string]string{"gcp": "-2", "kvm": " # changed"}[kind])
	eventually.Within(s.t, "the VM is replaced", 5*time.Minute, func() bool { return s.vmIncarnation(kind) != first })
	s.useVM(kind, echo)
}

func (s *stack) vmIncarnation(kind string) (incarnations string) {
	for _, instance := range s.proxy(kind + "-demo").Status.Instances {
		incarnations += fmt.Sprint(instance.Incarnation, " ")
	}
	return incarnations
}

func (s *stack) useVM(kind, echo string) {
	s.t.Helper()
	s.kubectl("wait", "--for=condition=Ready", "proxy/"+kind+"-demo", "--timeout=5m")
	lease, proxy := s.acquire(`{"selector":{"kind":"` + kind + `"},"ttlSeconds":60}`)
	if got := getThrough(s.t, proxy, echo); got != proxy.Hostname() {
		s.t.Errorf("the target saw %s, want the VM's address %s", got, proxy.Hostname())
	}
	s.release(lease)
}
