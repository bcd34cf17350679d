package connect

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/gateway"
)

const postRequest = "POST /order HTTP/1.1\r\nHost: shop.example\r\nContent-Length: 2\r\n\r\n{}"

// withCA responds to the relay's check as a gateway does, and passes other requests to next.
func withCA(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.RequestURI == gateway.PathCA {
			_, _ = io.WriteString(w, "CA")
		} else {
			next(w, r)
		}
	}
}

// flakyGateway is a gateway that can be unavailable, with a relay in front of it.
type flakyGateway struct {
	relay *relay
	down  atomic.Bool
	// forwarded counts the requests for a site, and notices the relay's messages.
	forwarded, notices atomic.Int32
}

// newFlakyGateway returns a gateway that responds with unavailable while it is down.
func newFlakyGateway(t *testing.T, unavailable http.HandlerFunc) *flakyGateway {
	g := &flakyGateway{}
	available := withCA(func(http.ResponseWriter, *http.Request) { g.forwarded.Add(1) })

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if g.down.Load() {
			unavailable(w, r)
		} else {
			available(w, r)
		}
	}))
	t.Cleanup(server.Close)

	log := &notices{warn: func(string) { g.notices.Add(1) }}
	g.relay = newRelay(&remote{url: &url.URL{Scheme: "http", Host: server.Listener.Addr().String()}}, netip.AddrPort{}, newTrust(&options{}, nil, log), log)
	g.relay.routes.exempt(nil)

	return g
}

// send sends a request on a captured connection. wait closes that, and returns once the relay has finished with it.
func (g *flakyGateway) send(t *testing.T, request string) (conn net.Conn, wait func()) {
	conn, wait = dialCaptured(t, g.relay, netip.MustParseAddrPort("127.0.0.1:80"))
	_, _ = io.WriteString(conn, request)

	return conn, wait
}

func (g *flakyGateway) awaitNotices(t *testing.T, n int32) {
	t.Helper()
	eventually.Until(t, "the outage is reported", func() bool { return g.notices.Load() >= n })
}

func closeConnection(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func TestRequestsWaitForTheGatewayAndAreSentOnce(t *testing.T) {
	for name, unavailable := range map[string]http.HandlerFunc{
		"a port forward accepts and closes": closeConnection,
		"the gateway lacks its API":         func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g := newFlakyGateway(t, unavailable)

			for outage := int32(1); outage <= 2; outage++ {
				g.down.Store(true)

				first, waitFirst := g.send(t, postRequest)
				second, waitSecond := g.send(t, postRequest)

				g.awaitNotices(t, outage)
				g.down.Store(false)

				for _, conn := range []net.Conn{first, second} {
					if status, err := bufio.NewReader(conn).ReadString('\n'); status != "HTTP/1.1 200 OK\r\n" {
						t.Errorf("status = %q (%v), want 200", status, err)
					}
				}

				waitFirst()
				waitSecond()
			}

			if got, want := [2]int32{g.forwarded.Load(), g.notices.Load()}, [2]int32{4, 2}; got != want {
				t.Errorf("forwarded requests and notices = %d, want %d", got, want)
			}
		})
	}
}

func TestACapturedTunnelWaitsForTheGateway(t *testing.T) {
	t.Parallel()

	g := newFlakyGateway(t, closeConnection)
	g.down.Store(true)

	conn, wait := g.send(t, "")
	defer wait()

	go func() { _ = tls.Client(conn, &tls.Config{ServerName: "shop.example"}).Handshake() }()

	g.awaitNotices(t, 1)
	g.down.Store(false)
	eventually.Until(t, "the tunnel is requested", func() bool { return g.forwarded.Load() == 1 })
}

func TestTheRequestOfAClientThatHasLeftIsNotSent(t *testing.T) {
	t.Parallel()

	g := newFlakyGateway(t, closeConnection)
	g.down.Store(true)

	// The relay has not read all of this body when the client leaves.
	conn, wait := g.send(t, "POST /order HTTP/1.1\r\nHost: shop.example\r\nContent-Length: 9000\r\n\r\n"+strings.Repeat("x", 9000))

	g.awaitNotices(t, 1)

	_ = conn.Close()

	g.down.Store(false)
	wait()

	if n := g.forwarded.Load(); n != 0 {
		t.Errorf("%d requests were forwarded, want none", n)
	}
}
