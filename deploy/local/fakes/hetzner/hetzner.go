// Package hetzner fakes the part of the Hetzner Cloud API that the hetzner provider uses, with fault injection. It
// rejects routes, parameters and fields that it does not implement. Each running server is a forward proxy on its
// own loopback address, and a released address goes to the next server in its location. All state is in memory.
// Its traffic with Hetzner's SDK was validated with the API's OpenAPI description.
package hetzner

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud/schema"
	"golang.org/x/time/rate"
)

// The tokens that the fake accepts.
const (
	Token         = "dummy"
	ReadOnlyToken = "dummy-read-only"
)

// Options configures a Cloud. The zero value has no delays and no limits.
type Options struct {
	// Boot is how long a server is initializing and locked.
	Boot time.Duration
	// Detach is how long a deleted server keeps its address and firewalls.
	Detach time.Duration
	// ServerLimit and AddressLimit are the account's limits.
	ServerLimit, AddressLimit int
	// RequestsPerHour is the project's rate limit.
	RequestsPerHour int
	// NoProxies opens no sockets, for tests with a fake clock.
	NoProxies bool
}

// Fault is an injected fault. The zero value injects nothing.
type Fault struct {
	// Code rejects the request with this error code, such as "resource_unavailable".
	Code string
	// LoseReply executes the request and closes the connection without replying.
	LoseReply bool
	// Late replies with a timeout, and executes the request after this delay.
	Late time.Duration
	// Hidden omits a new server from lists and lookups for this long. Its name is taken meanwhile.
	Hidden time.Duration
	// Slow lengthens the boot of a new server.
	Slow time.Duration
	// ActionError fails the creation of a server with this code at the end of its boot, and deletes the server.
	ActionError string
}

// Cloud is one project. It serves the API under /v1, and its methods are safe for concurrent use.
type Cloud struct {
	options Options
	mux     *http.ServeMux
	limiter *rate.Limiter

	mu        sync.Mutex
	closed    bool
	lastID    int64
	servers   map[int64]*server
	addresses map[int64]*schema.PrimaryIP
	firewalls map[int64]*schema.Firewall
	actions   map[int64]*schema.Action
	images    []schema.Image
	released  map[string][]string // by location, the most recent last
	soldOut   map[string]bool     // by "location/type"
	calls     map[string]int
	late      int // requests that have yet to be executed
	faults    func(route string) Fault
}

// New returns a project that has only the SSH key "admin".
func New(o Options) *Cloud {
	c := &Cloud{
		options: o, limiter: rate.NewLimiter(rate.Inf, 0), lastID: 1000,
		servers: map[int64]*server{}, addresses: map[int64]*schema.PrimaryIP{}, firewalls: map[int64]*schema.Firewall{},
		actions: map[int64]*schema.Action{}, released: map[string][]string{}, soldOut: map[string]bool{}, calls: map[string]int{},
	}
	if o.RequestsPerHour > 0 {
		c.limiter = rate.NewLimiter(rate.Every(time.Hour/time.Duration(o.RequestsPerHour)), o.RequestsPerHour)
	}
	for _, name := range []string{"debian-12", "debian-13", "ubuntu-24.04"} {
		c.AddImage(name)
	}
	c.mux = c.routes()
	return c
}

// Close stops the proxies and all pending changes.
func (c *Cloud) Close() {
	defer c.lock()()
	c.closed = true
	for _, s := range c.servers {
		s.proxy.Close()
	}
}

// SetFaults sets the function that chooses a fault for each request; nil clears it. A route looks like
// "DELETE /servers/{id}". Calls to f are serialized, and f must not call the Cloud.
func (c *Cloud) SetFaults(f func(route string) Fault) {
	defer c.lock()()
	c.faults = f
}

// Inject applies a fault to the next n requests for a route, or for any route if it is empty.
func (c *Cloud) Inject(route string, n int, fault Fault) {
	c.SetFaults(func(requested string) Fault {
		if n == 0 || route != "" && requested != route {
			return Fault{}
		}
		n--
		return fault
	})
}

// SetSoldOut starts or ends a stockout, which the list of server types also shows.
func (c *Cloud) SetSoldOut(location, serverType string, soldOut bool) {
	defer c.lock()()
	c.soldOut[location+"/"+serverType] = soldOut
}

// Servers returns all servers, including hidden ones, in order of creation.
func (c *Cloud) Servers() (all []schema.Server) {
	defer c.lock()()
	for _, s := range sorted(c.servers) {
		all = append(all, s.Server)
	}
	return all
}

// PowerOff turns off a running server and reports whether there was one.
func (c *Cloud) PowerOff(name string) bool {
	defer c.lock()()
	for _, s := range c.servers {
		if s.Name == name && s.Status == "running" {
			s.powerOff()
			return true
		}
	}
	return false
}

// Resources names every server, firewall and pending request, and each address that would outlive its server. It
// is empty when nothing has leaked.
func (c *Cloud) Resources() (names []string) {
	defer c.lock()()
	for _, s := range sorted(c.servers) {
		names = append(names, "servers/"+s.Name)
	}
	for _, a := range sorted(c.addresses) {
		if !a.AutoDelete {
			names = append(names, "primary_ips/"+a.Name)
		}
	}
	for _, f := range sorted(c.firewalls) {
		if f.Name != "fairlead-project" { // The project's marker is permanent.
			names = append(names, "firewalls/"+f.Name)
		}
	}
	if c.late > 0 {
		names = append(names, fmt.Sprint("/operations/", c.late))
	}
	return names
}

// Calls returns the number of requests so far, by route.
func (c *Cloud) Calls() map[string]int {
	defer c.lock()()
	return maps.Clone(c.calls)
}

func (c *Cloud) lock() (unlock func()) {
	c.mu.Lock()
	return c.mu.Unlock
}

// after runs f with the lock held, at once if delay is zero. The caller holds the lock.
func (c *Cloud) after(delay time.Duration, f func()) {
	if delay == 0 {
		f()
		return
	}
	time.AfterFunc(delay, func() {
		defer c.lock()()
		if !c.closed {
			f()
		}
	})
}

func (c *Cloud) nextID() int64 {
	c.lastID++
	return c.lastID
}

func sorted[T any](byID map[int64]T) (all []T) {
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		all = append(all, byID[id])
	}
	return all
}

func now() time.Time { return time.Now().UTC().Truncate(time.Second) }
