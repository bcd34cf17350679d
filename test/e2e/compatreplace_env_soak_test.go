//go:build soak

package e2e

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"example.com/fairlead/deploy/local/fakes/gce"
	"example.com/fairlead/deploy/local/fakes/hetzner"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/compat"
)

// inCloud names the proxy whose new instance the cloud does not confirm before the upgrade.
const inCloud = "creating"

// replacementStack is the running release of TestSoakCompatUpgradeDuringReplacement.
type replacementStack struct {
	*stack

	from compat.Release
	// create returns the name of a new Ready proxy. The replacement of "draining" does not delay that of inCloud.
	create func(name string) (proxy string)
	// cloud is nil if the release has no cloud provider.
	cloud stallingCloud
	// wantCreated is the number of instances in the cloud, including their replacements.
	wantCreated int
}

// stallingCloud is a cloud that can leave its client unsure whether an instance was created.
type stallingCloud interface {
	stall()
	resume()
	// created returns the number of instances that were requested so far.
	created() int
	resources() []string
}

// startReplacementStack uses the providers that the release has.
func startReplacementStack(t *testing.T, release compat.Release) *replacementStack {
	if release.AtLeast(compat.V070) {
		return startWithHetznerPools(t, release)
	}

	s := &replacementStack{stack: newStackFor(t, release), from: release, wantCreated: 2}

	if release.AtLeast(compat.V020) {
		s.cloud = newHeldInserts(s.useExternalEmulator())
	}

	s.start()
	s.createObject(`{apiVersion: v1, kind: Secret, metadata: {namespace: default, name: login, labels: {crawl.example.com/cloud-init: "true"}},
		stringData: {username: crawler, password: example}}`)

	s.create = func(name string) string {
		spec := "provider: process"
		if name == inCloud {
			spec = "provider: gcp, authSecretRef: {name: login}, " +
				"gcp: {zones: [europe-west1-b], machineType: e2-micro, image: projects/ubuntu-os-cloud/global/images/family/ubuntu-2404-lts-amd64}"
		}

		s.createReady("Proxy", "default", name, spec)

		return name
	}

	return s
}

func startWithHetznerPools(t *testing.T, release compat.Release) *replacementStack {
	cloud := &createCounter{cloud: hetzner.New(hetzner.Options{})}
	t.Cleanup(cloud.cloud.Close)

	cloudAPI := httptest.NewServer(cloud)
	t.Cleanup(cloudAPI.Close)

	// The command changes only the providers file in the state directory.
	s := &replacementStack{stack: newServer(t), from: release, cloud: cloud, wantCreated: 5}
	providers := slices.Index(s.flags, "--providers")
	s.flags = slices.Delete(s.flags, providers, providers+2)
	s.program = localtest.Program(t, release.Program())
	s.start()

	// Each pool has its own provider, whose maxUnavailable allows one replacement at a time.
	s.create = func(pool string) string {
		s.configure(hetzner.Token, "provider add "+pool+" --type hetzner --allowed-clients 127.0.0.0/8 --endpoint "+cloudAPI.URL+"/v1", true, "")
		s.configure("", "pool create "+pool+" --replicas 1 --provider "+pool, true, "")
		s.awaitPool(pool, "Ready ready=1 updated=1 draining=0")

		return s.members(pool, "{.metadata.name}")[0]
	}

	return s
}

// createCounter counts the servers that a fake of Hetzner Cloud creates.
type createCounter struct {
	cloud   *hetzner.Cloud
	servers atomic.Int32
	// stalls withholds the response to a create until its client has left.
	stalls atomic.Bool
}

func (c *createCounter) stall()              { c.stalls.Store(true) }
func (c *createCounter) resume()             { c.stalls.Store(false) }
func (c *createCounter) created() int        { return int(c.servers.Load()) }
func (c *createCounter) resources() []string { return c.cloud.Resources() }

func (c *createCounter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	response := httptest.NewRecorder()
	c.cloud.ServeHTTP(response, r)

	if r.Method == http.MethodPost && r.URL.Path == "/v1/servers" && response.Code < http.StatusMultipleChoices {
		c.servers.Add(1)

		if c.stalls.Load() {
			<-r.Context().Done()
		}
	}

	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	_, _ = response.Body.WriteTo(w)
}

const insertMethod = "instances.insert"

// heldInserts counts the VMs that are requested from an emulator of Compute Engine, and can hold their operations.
type heldInserts struct {
	cloud   *gce.Emulator
	stalls  atomic.Bool
	resumed chan struct{}

	mu sync.Mutex
	// requests has the ID of each insert. A retry repeats its ID, and a replacement repeats the VM's name.
	requests sets.Set[string]
}

func newHeldInserts(cloud *gce.Emulator) *heldInserts {
	h := &heldInserts{cloud: cloud, resumed: make(chan struct{}), requests: sets.New[string]()}
	cloud.SetFaults(h.fault)
	cloud.Observe(h.record)

	return h
}

func (h *heldInserts) stall()              { h.stalls.Store(true) }
func (h *heldInserts) resume()             { close(h.resumed) }
func (h *heldInserts) resources() []string { return h.cloud.Resources() }

func (h *heldInserts) created() int {
	h.mu.Lock()
	defer h.mu.Unlock()

	return h.requests.Len()
}

func (h *heldInserts) record(exchange gce.Exchange) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if exchange.Method == insertMethod && exchange.Status == http.StatusOK {
		h.requests.Insert(exchange.URL.Query().Get("requestId"))
	}
}

func (h *heldInserts) fault(call gce.Call) gce.Fault {
	if call.Method == insertMethod && h.stalls.Load() {
		return gce.Fault{Hold: h.resumed}
	}

	return gce.Fault{}
}
