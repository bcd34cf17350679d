package gateway

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"

	"example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestIdleTunnelIsEvictedButAWaitingOneIsNot(t *testing.T) {
	for name, acquire := range map[string]func(*testEnv){
		"request": func(w *testEnv) { w.expect(anyProxy, "https://shop.example/", "502 bad_certificate") },
		"session": func(w *testEnv) { w.expect("session=s:crawler-token", "https://shop.example/", "502 bad_certificate") },
		"lease": func(w *testEnv) {
			check(must(w.api.Acquire(w.t.Context(), client.Request{Wait: time.Minute})).Close(w.t.Context()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestEnv(t)
			arrived, respond := make(chan struct{}), make(chan struct{})
			site := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/slow" {
					close(arrived)
					<-respond
				}
			}))
			t.Cleanup(site.Close)
			w.add("a", tunnelTo(t, site.Listener.Addr().String(), "127.0.0.1", new(atomic.Int32)), 2)
			request := func(path string) *bufio.Reader {
				_, conn := w.send(anyProxy, http.MethodConnect, "example.com:443", "\r\n")
				secure := tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
				must(fmt.Fprintf(secure, "GET %s HTTP/1.1\r\nHost: example.com\r\n\r\n", path))
				return bufio.NewReader(secure)
			}
			slow := request("/slow")
			<-arrived
			w.clock.Step(time.Minute)
			idle := request("/")
			must(http.ReadResponse(idle, nil))

			var served atomic.Bool
			go func() { defer served.Store(true); acquire(w) }()
			w.advanceClockUntil("the waiting client is served", served.Load)
			if _, err := idle.ReadByte(); !errors.Is(err, io.EOF) {
				t.Errorf("the idle tunnel ended with %v", err)
			}
			close(respond)
			equal(t, "the slow response", must(http.ReadResponse(slow, nil)).StatusCode, http.StatusOK)
		})
	}
}

func TestIdleTunnelsOnAManagedProxyShareOneLease(t *testing.T) {
	w := newTestEnv(t)
	var inFlight atomic.Int32
	target := serve(t, func(http.ResponseWriter, *http.Request) {
		defer inFlight.Add(-1)
		if n := inFlight.Add(1); n > 1 {
			t.Errorf("%d concurrent requests on a proxy with maxLeases 1", n)
		}
		must(w.api.List(t.Context())) // takes long enough for requests to overlap
	})
	var opened, finished atomic.Int32
	w.add("a", tunnelTo(t, target.Listener.Addr().String(), "127.0.0.1", &opened), 1, func(p *crawl.Proxy) { p.Spec.Mode = crawl.ModeManaged })
	gateway := w.replica(func(o *Options) { o.Clock = clock.RealClock{} })
	conns, leases := make([]net.Conn, 3), make([]string, 3)
	for i := range conns {
		go func() {
			defer finished.Add(1)
			resp, conn := gateway.send(anyProxy, http.MethodConnect, "shop.example:80", "\r\n")
			conns[i], leases[i] = conn, resp.Header.Get(headerLease)
			for reader, n := bufio.NewReader(conn), 0; n < 3; n++ {
				must(io.WriteString(conn, "GET / HTTP/1.1\r\nHost: shop.example\r\n\r\n"))
				must(http.ReadResponse(reader, nil))
			}
		}()
	}
	eventually.Until(t, "all requests are answered", func() bool { return finished.Load() == 3 })
	check(must(w.api.Acquire(t.Context(), client.Request{Wait: time.Minute})).Close(t.Context()))
	equal(t, "tunnels opened", opened.Load(), 3)
	check(w.api.Report(t.Context(), leases[0], client.Report{Result: client.Banned}))
	for _, conn := range conns {
		if _, err := io.ReadAll(conn); err != nil {
			t.Errorf("after the ban, a parked tunnel ended with %v", err)
		}
	}
}

func TestBanClosesOnlyTheTunnelsToItsHost(t *testing.T) {
	w := newTestEnv(t)
	w.add("a", serveRaw(t, always("HTTP/1.1 200 OK\r\n\r\n")), 10)
	resp, reported := w.send(anyProxy, http.MethodConnect, "shop.example:443", "\r\n")
	_, same := w.send(oneLease, http.MethodConnect, "shop.example:443", "\r\n")
	_, other := w.send(anyProxy, http.MethodConnect, "other.example:443", "\r\n")
	check(w.api.Report(t.Context(), resp.Header.Get(headerLease), client.Report{Result: client.Banned}))
	for _, conn := range []net.Conn{reported, same} {
		if _, err := io.ReadAll(conn); !isReset(err) {
			t.Errorf("a tunnel to the host ended with %v", err)
		}
	}
	must(io.WriteString(other, "\r\n"))
	must(other.Read(make([]byte, 1)))
}

// observed feeds the traffic of a client's connection to an activity.
type observed struct {
	net.Conn
	*activity
}

func (o observed) Read(p []byte) (int, error) {
	n, err := o.Conn.Read(p)
	if n > 0 {
		o.observe(false, p[:n])
		o.Written()
	}
	return n, err
}

func (o observed) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; o.Written() {
		rest = rest[o.observe(true, rest).bytes:]
	}
	return o.Conn.Write(p)
}

func TestActivityFollowsRealTLSConnections(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		for _, h2 := range []bool{false, true} {
			t.Run(fmt.Sprint(tls.VersionName(version), " h2=", h2), func(t *testing.T) {
				t.Parallel()
				a := &activity{clock: clocktesting.NewFakeClock(time.Now())}
				var warm sync.Once
				site := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					warm.Do(func() {
						eventually.Until(t, "the tunnel awaits the response", func() bool { quiet, _ := a.Quiet(a.clock.Now()); return quiet < 0 })
					})
					_, _ = w.Write(make([]byte, 500))
				}))
				site.EnableHTTP2 = h2
				site.StartTLS()
				defer site.Close()
				transport := site.Client().Transport.(*http.Transport)
				transport.TLSClientConfig.MaxVersion, transport.TLSClientConfig.ClientSessionCache = version, tls.NewLRUClientSessionCache(1)
				transport.DialContext = func(_ context.Context, network, address string) (net.Conn, error) {
					return observed{must(net.Dial(network, address)), a}, nil
				}
				fetch(site.Client(), "GET", site.URL, 1)
				eventually.Until(t, "the tunnel is idle", func() bool { _, sure := a.Quiet(a.clock.Now()); return sure })
			})
		}
	}
}

// The record sizes are those of curl and of nginx with Certbot's settings, whose tickets are as small as SETTINGS.
func TestOpeningOfHTTP2IsNeitherARequestNorAResponse(t *testing.T) {
	t.Parallel()

	a := &activity{clock: clocktesting.NewFakeClock(time.Now()), started: true, tls: true, offersH2: true}
	expect := func(what string, requests int, answered bool) {
		t.Helper()
		equal(t, "requests "+what, a.total, requests)
		equal(t, "answered "+what, a.answered, answered)
	}

	a.feed(false, tlsHandshake, 187)
	a.feed(false, applicationData, 32, 874, 281, 69)
	a.feed(true, applicationData, 69, 81)
	a.feed(false, applicationData, 74, 74, 57, 26)
	a.feed(true, applicationData, 26)
	expect("after the settings", 0, false)

	a.feed(true, applicationData, 76)
	expect("after the request", 1, false)

	a.feed(false, applicationData, 74)
	expect("after a response without a body", 1, true)
}

// feed shows the activity records of the given sizes, and returns its phase.
func (a *activity) feed(toTarget bool, kind byte, sizes ...int) phase {
	for _, size := range sizes {
		a.observe(toTarget, append([]byte{kind, 3, 3, byte(size >> 8), byte(size)}, make([]byte, size)...))
		a.Written()
	}

	return a.phase
}

// The record sizes are those of Python's ssl module on OpenSSL 3, as client and as server.
func TestSessionTicketsAreNotAResponse(t *testing.T) {
	t.Parallel()
	a := &activity{clock: clocktesting.NewFakeClock(time.Now())}
	send := a.feed
	send(true, tlsHandshake, 512)
	send(false, tlsHandshake, 122)
	send(false, applicationData, 23, 811, 281, 69)
	equal(t, "after the handshake", send(true, applicationData, 69), phaseUnsure)
	equal(t, "after the request", send(true, applicationData, 130), phaseAwaiting)
	equal(t, "after the tickets", send(false, applicationData, 250, 250), phaseAwaiting)
	equal(t, "after the response", send(false, applicationData, 131), phaseAnswered)
}
