package main

import (
	"errors"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"time"
)

// killPoint selects the Kubernetes API write at which to kill the worker. Writes are counted over one add-on's
// lifecycle, from install to uninstall. The zero value means that the worker is not killed.
type killPoint struct {
	// step is the number of the write. The first write is 1.
	step int
	// If `after` is true, the worker is killed once the API server has handled the write, so only the response is
	// lost. If it is false, the request never reaches the API server.
	after bool
}

// gate is a reverse proxy between a worker or starter and the Kubernetes API server. Several Fairlead
// installations, called slots, share that server, so a gate hides the Addons of the other slots. The worker's gate
// also counts writes, and kills the worker at the kill point.
type gate struct {
	slot     string
	upstream http.RoundTripper
	// kill kills the worker and waits for it to exit. It is nil for the starter's gate.
	kill func()
	now  func() time.Time

	mu          sync.Mutex
	point       killPoint
	writes      []string
	killedWrite string
	killedAt    time.Time
	recovery    time.Duration
	// beforeWrite, if set, is called with the number and description of each write before it is forwarded.
	beforeWrite func(n int, write string)
}

// errKilled is the result of the request at which the worker was killed.
var errKilled = errors.New("the worker was killed")

// handler proxies requests to the API server at target.
func (g *gate) handler(target *url.URL) http.Handler {
	return &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			g.filterAddons(r.Out)
		},
		Transport:     g,
		FlushInterval: -1, // for watches
		ErrorHandler:  func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}
}

// labelSlot assigns an Addon to a slot.
const labelSlot = "chaos.example.com/slot"

// filterAddons restricts a list or watch of Addons to this slot.
func (g *gate) filterAddons(r *http.Request) {
	if r.Method != http.MethodGet || r.URL.Path != "/apis/rendimiento.ai/v1alpha1/addons" {
		return
	}
	query := r.URL.Query()
	query.Set("labelSelector", labelSlot+"="+g.slot)
	r.URL.RawQuery = query.Encode()
}

// RoundTrip forwards a request. At the kill point, it kills the worker before or after forwarding.
func (g *gate) RoundTrip(r *http.Request) (*http.Response, error) {
	kill, after := g.count(r)
	if kill && !after {
		g.killWorker()
		return nil, errKilled
	}

	g.announce(r)

	reply, err := g.upstream.RoundTrip(r)
	if kill {
		if err == nil {
			_ = reply.Body.Close() // the response is discarded
		}
		g.killWorker()
		return nil, errKilled
	}
	return reply, err
}

// count records a write. It reports whether to kill the worker at this request, and whether to forward the
// request first.
func (g *gate) count(r *http.Request) (now, after bool) {
	write := writeOf(r)
	g.mu.Lock()
	defer g.mu.Unlock()
	if write == "" || g.kill == nil {
		return false, false
	}
	g.writes = append(g.writes, write)
	if !g.killedAt.IsZero() && g.recovery == 0 {
		g.recovery = g.now().Sub(g.killedAt)
	}
	if g.killedWrite != "" || len(g.writes) != g.point.step {
		return false, false
	}
	g.killedWrite = write
	return true, g.point.after
}

// announce calls g.beforeWrite for a write that has been counted. Concurrent writes may get the same number.
func (g *gate) announce(r *http.Request) {
	g.mu.Lock()
	n := len(g.writes)
	beforeWrite := g.beforeWrite
	g.mu.Unlock()

	if write := writeOf(r); write != "" && beforeWrite != nil {
		beforeWrite(n, write)
	}
}

func (g *gate) setBeforeWrite(f func(n int, write string)) {
	g.mu.Lock()
	defer g.mu.Unlock()

	g.beforeWrite = f
}

func (g *gate) killWorker() {
	g.kill()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.killedAt = g.now()
}

// arm resets the gate for a new lifecycle.
func (g *gate) arm(point killPoint) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.point, g.writes, g.killedWrite, g.killedAt, g.recovery = point, nil, "", time.Time{}, 0
}

// gateStats is what a gate observed during one lifecycle.
type gateStats struct {
	writes []string
	// killedWrite is the write at which the worker was killed, or empty if it was not killed.
	killedWrite string
	// recovery is the time from the kill to the next write, or 0 if none followed.
	recovery time.Duration
}

func (g *gate) stats() gateStats {
	g.mu.Lock()
	defer g.mu.Unlock()
	return gateStats{g.writes, g.killedWrite, g.recovery}
}

// verbs gives the Kubernetes verb for each HTTP method that modifies an object.
var verbs = map[string]string{
	http.MethodPost: "create", http.MethodPut: "update", http.MethodPatch: "patch", http.MethodDelete: "delete",
}

// writeOf describes a write request, such as "create secrets". It returns "" for reads, dry runs, access and
// token reviews, and Events. Events are excluded because they are sent asynchronously.
func writeOf(r *http.Request) string {
	verb, resource := verbs[r.Method], resourceOf(r.URL.Path)
	switch {
	case verb == "" || r.URL.Query().Has("dryRun"):
		return ""
	case resource == "events" || strings.HasSuffix(resource, "reviews"):
		return ""
	}
	return verb + " " + resource
}

// resourceOf returns the resource and any subresource of an API path.
func resourceOf(path string) string {
	parts := strings.Split(strings.Trim(path, "/"), "/")
	start := 2 // skip "api/v1", or "apis/GROUP/VERSION"
	if parts[0] == "apis" {
		start = 3
	}
	parts = parts[min(start, len(parts)):]
	if len(parts) > 2 && parts[0] == "namespaces" {
		parts = parts[2:]
	}
	switch len(parts) {
	case 0:
		return ""
	case 3:
		return parts[0] + "/" + parts[2]
	}
	return parts[0]
}

// serve proxies requests from l until the returned server is closed.
func (g *gate) serve(l net.Listener, target *url.URL) *http.Server {
	server := &http.Server{Handler: g.handler(target), ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(l) }() // returns on Close
	return server
}
