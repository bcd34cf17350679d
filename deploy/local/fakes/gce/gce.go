// Package gce emulates the part of the Compute Engine API that the gcp provider
// uses, with fault injection. It rejects fields and filters that it does not
// implement. Each running VM is a forward proxy on its own loopback address.
// All state is in memory.
//
// A VM reads only the http_port and bcrypt password lines of its user data. Only
// Google's Ubuntu, Debian and COS images exist.
package gce

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

const (
	// Project is the only project that exists.
	Project = "fairlead-dev"
	// Image is a boot image that the emulator accepts.
	Image = "projects/ubuntu-os-cloud/global/images/family/ubuntu-2404-lts-amd64"
	// Stockout is the operation error of a zone without capacity.
	Stockout = "ZONE_RESOURCE_POOL_EXHAUSTED"

	linkPrefix = "https://www.googleapis.com/compute/v1/projects/" + Project + "/"
)

// Emulator is a running API server. Its methods are safe for concurrent use.
type Emulator struct {
	// URL is the API endpoint, on loopback.
	URL string
	// CredentialsFile is a service account key whose token endpoint is the emulator.
	CredentialsFile string

	key     *rsa.PrivateKey
	token   string
	server  *http.Server
	stop    context.CancelFunc
	stopped <-chan struct{}
	workers sync.WaitGroup

	mu          sync.Mutex
	instances   map[string]*instance // by self link
	addresses   map[string]*address  // by self link
	operations  []*operation
	unreachable map[string]bool
	calls       map[string]int
	faults      func(Call) Fault
	observer    func(Exchange)
}

// Call identifies an API request.
type Call struct {
	// Method is the API method, such as "instances.insert".
	Method string
	// Location is the zone or region, and Name the resource. Either may be empty.
	Location, Name string
}

// Fault is an injected fault. The zero value injects nothing.
type Fault struct {
	// Status and Reason reject the request, for example 403 and "rateLimitExceeded".
	Status int
	Reason string
	// LoseReply executes the request and closes the connection without replying.
	LoseReply bool
	// Delay and Hold postpone the operation that the request starts. The operation first waits until Hold, if set,
	// is closed, and then waits for Delay. Meanwhile it is pending and changes no resource.
	Delay time.Duration
	Hold  <-chan struct{}
	// OperationError fails the operation with this code, for example Stockout.
	OperationError string
}

// Exchange is one request and its reply.
type Exchange struct {
	Call
	HTTPMethod     string
	URL            *url.URL
	Status         int
	Request, Reply []byte
}

// VM summarizes an instance.
type VM struct {
	Zone, Name, Status string
	Labels, Metadata   map[string]string
}

// Start serves the API on a free loopback port and writes a key file into dir.
func Start(dir string) (*Emulator, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("start the Compute Engine emulator: %w", err)
	}
	e := &Emulator{
		URL: "http://" + listener.Addr().String(), CredentialsFile: filepath.Join(dir, "gcp-emulator-key.json"), token: rand.Text(),
		instances: map[string]*instance{}, addresses: map[string]*address{}, unreachable: map[string]bool{}, calls: map[string]int{},
	}
	if err := e.writeKey(); err != nil {
		_ = listener.Close()
		return nil, fmt.Errorf("write the Compute Engine emulator's key: %w", err)
	}
	ctx, stop := context.WithCancel(context.Background())
	e.stopped, e.stop = ctx.Done(), stop
	e.server = &http.Server{Handler: e.routes(), ReadHeaderTimeout: time.Minute}
	e.workers.Go(func() { _ = e.server.Serve(listener) }) // Returns on Close.
	return e, nil
}

// Close stops the API and all VMs.
func (e *Emulator) Close() {
	_ = e.server.Close()
	e.locked(func() {
		e.stop()
		for _, vm := range e.instances {
			vm.powerOff()
		}
	})
	e.workers.Wait()
}

// Settings returns the "gcp" block of a provider that uses the emulator, as JSON.
func (e *Emulator) Settings() string {
	return fmt.Sprintf(`{"project": %q, "endpoint": %q, "credentialsFile": %q, "allowedClients": ["127.0.0.0/8"], "requestsPerSecond": 1000, "stockoutCooldown": "0s"}`,
		Project, e.URL, e.CredentialsFile)
}

// SetFaults sets the function that chooses a fault for each request; nil clears
// it. Calls to f are serialized, and f must not call the emulator.
func (e *Emulator) SetFaults(f func(Call) Fault) { e.locked(func() { e.faults = f }) }

// Observe reports every exchange to f; nil clears it. Calls to f are serialized, and f must not call the emulator.
func (e *Emulator) Observe(f func(Exchange)) { e.locked(func() { e.observer = f }) }

// SetUnreachable starts or ends a zone outage. During an outage, requests to the zone fail with 503. The
// aggregated instance list omits the zone's VMs and reports the zone as unreachable, or fails if the request does not
// accept a partial result.
func (e *Emulator) SetUnreachable(zone string, unreachable bool) {
	e.locked(func() { e.unreachable[zone] = unreachable })
}

// Preempt stops a running VM and reports whether there was one.
func (e *Emulator) Preempt(zone, name string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	vm := e.instances[linkPrefix+"zones/"+zone+"/instances/"+name]
	if vm == nil || vm.Status != "RUNNING" {
		return false
	}
	vm.powerOff()
	vm.Status = "TERMINATED"
	return true
}

// Add stores a VM that has no network interface, as if another tool had created it.
func (e *Emulator) Add(vm VM) {
	zone := linkPrefix + "zones/" + vm.Zone
	stored := &instance{
		Name: vm.Name, Zone: zone, SelfLink: zone + "/instances/" + vm.Name, Status: vm.Status,
		Labels: maps.Clone(vm.Labels), LabelFingerprint: fingerprint(), CreationTimestamp: timestamp(),
	}
	for key, value := range vm.Metadata {
		stored.Metadata.Items = append(stored.Metadata.Items, item{key, value})
	}
	e.locked(func() { e.instances[stored.SelfLink] = stored })
}

// VMs returns all instances, sorted by zone and name.
func (e *Emulator) VMs() []VM {
	e.mu.Lock()
	defer e.mu.Unlock()
	var vms []VM
	for _, vm := range sorted(e.instances) {
		vms = append(vms, VM{Zone: path.Base(vm.Zone), Name: vm.Name, Status: vm.Status, Labels: maps.Clone(vm.Labels), Metadata: vm.metadata()})
	}
	return vms
}

// Resources returns the links of all instances, reserved addresses and unfinished
// operations. It is empty when nothing has leaked.
func (e *Emulator) Resources() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	links := slices.Concat(slices.Sorted(maps.Keys(e.instances)), slices.Sorted(maps.Keys(e.addresses)))
	for _, op := range e.operations {
		if op.Status != "DONE" {
			links = append(links, op.SelfLink)
		}
	}
	return links
}

// Calls returns the number of requests so far, by API method.
func (e *Emulator) Calls() map[string]int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.calls)
}

func (e *Emulator) locked(f func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	f()
}
