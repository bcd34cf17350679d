//go:build soak

package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	temporalclient "go.temporal.io/sdk/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/fakes/hetzner"
	"example.com/fairlead/internal/testutil/compat"
	"example.com/fairlead/internal/testutil/eventually"
)

// TestSoakCompatUpgradeDuringReplacement upgrades while one replacement drains, and another has created a server
// without getting the cloud's response.
func TestSoakCompatUpgradeDuringReplacement(t *testing.T) {
	t.Parallel()
	compat.Since(compat.V070).ByDefault(compat.Newest).Run(t, upgradeDuringReplacement)
}

func upgradeDuringReplacement(t *testing.T, release compat.Release) {
	cloud := hetzner.New(hetzner.Options{})
	t.Cleanup(cloud.Close)
	front := &createCounter{cloud: cloud}
	cloudAPI := httptest.NewServer(front)
	t.Cleanup(cloudAPI.Close)

	// The command changes only the providers file in the state directory.
	s := newServer(t)
	providers := slices.Index(s.flags, "--providers")
	s.flags = slices.Delete(s.flags, providers, providers+2)
	s.program = localtest.Program(t, release.Program())
	s.start()

	// Each pool has its own provider, whose maxUnavailable allows one replacement at a time.
	create := func(pool string) (proxy string) {
		s.configure(hetzner.Token, "provider add "+pool+" --type hetzner --allowed-clients 127.0.0.0/8 --endpoint "+cloudAPI.URL+"/v1", true, "")
		s.configure("", "pool create "+pool+" --replicas 1 --provider "+pool, true, "")
		s.awaitPool(pool, "Ready ready=1 updated=1 draining=0")

		return s.members(pool, "{.metadata.name}")[0]
	}
	draining := create("draining")
	lease, _ := s.acquire(`{"ttlSeconds":900}`)
	creating := create("creating")
	leased := s.proxy(draining).Status.ProviderID

	front.stalls.Store(true)
	s.kubectl("annotate", "proxy", draining, creating, crawl.AnnotationReplace+"=first")
	s.kubectl("wait", "--for=jsonpath={.status.phase}=Draining", "--timeout=2m", "proxy/"+draining)
	eventually.Within(t, "the third server is created", 2*time.Minute, func() bool { return front.created.Load() == 3 })
	operations := []string{s.proxy(draining).Status.Operation, s.proxy(creating).Status.Operation}
	s.stop()

	front.stalls.Store(false)
	s.program = program
	s.start()

	if got := s.proxy(draining).Status; got.Phase != crawl.PhaseDraining || got.ProviderID != leased {
		t.Errorf("the leased proxy is %s on server %s, want Draining on %s", got.Phase, got.ProviderID, leased)
	}

	s.release(lease)

	for i, name := range []string{draining, creating} {
		instance := s.awaitReplaced(name, "first")

		// Earlier releases ran no child workflows.
		if !release.AtLeast(compat.V080) {
			continue
		}

		if operations[i] == "" || instance.Workflow != operations[i] {
			t.Fatalf("%s was replaced by workflow %q, want the release's operation %q", name, instance.Workflow, operations[i])
		}

		s.awaitOperationCompleted(operations[i])
	}

	if n := front.created.Load(); n != 4 {
		t.Errorf("%d servers were created, want 2 and their 2 replacements: %v", n, cloud.Resources())
	}

	s.kubectl("annotate", "--overwrite", "proxy", draining, crawl.AnnotationReplace+"=second")

	if got := s.awaitReplaced(draining, "second").Workflow; !strings.HasPrefix(got, "proxy/default/"+draining+"/replace/") {
		t.Errorf("the next instance's workflow = %q, want a replace operation", got)
	}

	// This waits about three minutes, until the create without a response can no longer land.
	s.kubectl("delete", "proxypools", "--all", "--cascade=foreground", "--timeout=4m")

	if left := cloud.Resources(); len(left) > 0 {
		t.Errorf("left after deletion: %v", left)
	}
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

func (s *stack) awaitOperationCompleted(id string) {
	s.t.Helper()

	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()

	if err := s.serverTemporal().GetWorkflow(ctx, id, "").Get(ctx, nil); err != nil {
		s.t.Errorf("operation %s: %v, want it to complete", id, err)
	}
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

// createCounter counts the servers that a fake of Hetzner Cloud creates.
type createCounter struct {
	cloud   http.Handler
	created atomic.Int32
	// stalls withholds the response to a create until its client has left.
	stalls atomic.Bool
}

func (c *createCounter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	response := httptest.NewRecorder()
	c.cloud.ServeHTTP(response, r)

	if r.Method == http.MethodPost && r.URL.Path == "/v1/servers" && response.Code < http.StatusMultipleChoices {
		c.created.Add(1)

		if c.stalls.Load() {
			<-r.Context().Done()
		}
	}

	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	_, _ = response.Body.WriteTo(w)
}
