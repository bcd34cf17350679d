// Package clienttest is a fake lease API for testing clients. It validates requests, grants one
// lease per proxy at a time, and records every request. Strategies and reports are accepted but
// do not affect selection.
package clienttest

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Proxy is a proxy that the fake can lease.
type Proxy struct {
	Namespace  string            `json:"namespace"`
	Name       string            `json:"name"`
	Scheme     string            `json:"scheme"`
	Host       string            `json:"host"`
	Port       int               `json:"port"`
	URL        string            `json:"url"`
	Attributes map[string]string `json:"attributes"`
	Username   string            `json:"username,omitempty"`
	Password   string            `json:"password,omitempty"` // #nosec G117 -- test data

	// Trial sets "trial": true on every lease of this proxy, as the real API does on the first lease after a ban's
	// cooldown.
	Trial bool `json:"-"`
	// Unhealthy and Draining each prevent new leases of this proxy. Both are reported in the response to a
	// renewal.
	Unhealthy bool `json:"-"`
	Draining  bool `json:"-"`
	// Gone makes renewals fail with proxy_gone.
	Gone bool `json:"-"`
}

// Asked is a recorded request.
type Asked struct {
	Method, Path, Key, Authorization, Body string
}

// API is the fake, an http.Handler. It uses time.Now, so it works inside a synctest bubble.
type API struct {
	// Token is the required bearer token. Empty disables authentication.
	Token string
	// MaxTTL is the default and maximum TTL, in seconds.
	MaxTTL int64
	// Instead, if set, intercepts each request before the fake handles it. It returns true if it has written
	// the response.
	Instead func(w http.ResponseWriter, r *http.Request) bool
	// Lose, if set, simulates a lost response. When it returns true, the connection is dropped after the
	// request has taken effect.
	Lose func(r *http.Request) bool

	mu       sync.Mutex
	proxies  []*Proxy
	leases   map[string]*lease
	keys     map[string]*keyEntry
	requests []Asked
	granted  int
	// changed is closed when a proxy may have become free.
	changed chan struct{}
}

type lease struct {
	ID      string
	proxy   *Proxy
	body    acquireBody
	granted time.Time
	expires time.Time
	ttl     int64
	gone    bool
}

type keyEntry struct {
	body    string
	leases  []*lease
	waiting bool
}

// New returns an API that leases the given proxies.
func New(proxies ...*Proxy) *API {
	return &API{MaxTTL: 3600, proxies: proxies, leases: map[string]*lease{}, keys: map[string]*keyEntry{}, changed: make(chan struct{})}
}

// Edit runs edit under the API's lock, to change proxies or fields while it serves.
func (a *API) Edit(edit func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	edit()
	a.wake()
}

// Proxies returns the proxies. Modify them only inside Edit.
func (a *API) Proxies() []*Proxy { return a.proxies }

// Asked returns the recorded requests whose method and path start with prefix, such as "DELETE
// /v1/leases".
func (a *API) Asked(prefix string) []Asked {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(a.requests), func(q Asked) bool {
		return !strings.HasPrefix(q.Method+" "+q.Path, prefix)
	})
}

// Active returns the IDs of the active leases, oldest first.
func (a *API) Active() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	ids := []string{}
	for _, l := range a.sorted() {
		ids = append(ids, l.ID)
	}
	return ids
}

// sorted returns the active leases, oldest first.
func (a *API) sorted() []*lease {
	var active []*lease
	for _, l := range a.leases {
		if l.active() {
			active = append(active, l)
		}
	}
	slices.SortFunc(active, func(x, y *lease) int { return strings.Compare(x.ID, y.ID) })
	return active
}

func (l *lease) active() bool {
	return !l.gone && !l.proxy.Gone && time.Now().Before(l.expires)
}

func (a *API) wake() {
	close(a.changed)
	a.changed = make(chan struct{})
}

// Client returns an HTTP client that reaches the API in memory. Use it with an http URL, whose host is ignored.
// It works inside a synctest bubble.
func (a *API) Client(tb testing.TB) *http.Client {
	l := &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	server := &http.Server{Handler: a, ReadHeaderTimeout: time.Minute}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) })
	t := &http.Transport{DialContext: l.dial}
	tb.Cleanup(func() {
		t.CloseIdleConnections()
		_ = server.Close()
		serving.Wait()
	})
	return &http.Client{Transport: t}
}

// pipeListener is an in-memory net.Listener.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (p *pipeListener) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case p.conns <- there:
		return here, nil
	case <-p.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Accept implements net.Listener.
func (p *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (p *pipeListener) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

// Addr implements net.Listener.
func (*pipeListener) Addr() net.Addr { return &net.UnixAddr{Name: "memory"} }

func writeJSON(w http.ResponseWriter, code int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

// Refuse writes an error response in the API's format.
func Refuse(w http.ResponseWriter, code int, errorCode, message string) {
	writeJSON(w, code, map[string]any{"error": errorCode, "message": message, "requestID": "request-1"})
}

// Forget removes a lease as if it had been released.
func (a *API) Forget(id string) { a.Edit(func() { delete(a.leases, id) }) }

// Expire expires a lease immediately.
func (a *API) Expire(id string) { a.Edit(func() { a.leases[id].expires = time.Now() }) }
