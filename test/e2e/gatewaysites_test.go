//go:build verify

package e2e

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/elazarl/goproxy"
	"k8s.io/client-go/util/cert"
)

// web serves HTTPS sites on the loopback addresses 127.0.21.1 to 127.0.21.254. The gateway tracks bans per
// host, so each scenario uses its own address.
type web struct {
	certificate tls.Certificate
	caFile      string
	used        int
}

// blockPageHost is the host of the site that serves block pages. It is fixed because the targets file must name
// it before the site starts.
const blockPageHost = "127.0.21.254"

func newWeb(t *testing.T) *web {
	t.Helper()
	var addresses []net.IP
	for i := range byte(254) {
		addresses = append(addresses, net.IPv4(127, 0, 21, i+1))
	}
	chain, key, err := cert.GenerateSelfSignedCertKey("shop.test", addresses, nil)
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := tls.X509KeyPair(chain, key)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	write(t, dir, map[string]string{"ca.crt": string(chain)})
	return &web{certificate: certificate, caFile: filepath.Join(dir, "ca.crt")}
}

// serve serves h on the next unused host and returns its URL.
func (w *web) serve(t *testing.T, h http.Handler) string {
	w.used++
	return w.serveOn(t, fmt.Sprint("127.0.21.", w.used), h)
}

func (w *web) serveOn(t *testing.T, host string, h http.Handler) string {
	t.Helper()
	listener, err := net.Listen("tcp", host+":0")
	if err != nil {
		t.Fatal(err)
	}
	site := &httptest.Server{
		Listener: listener,
		Config:   &http.Server{Handler: h, ReadHeaderTimeout: poolTimeout, ErrorLog: log.New(io.Discard, "", 0)},
		TLS:      &tls.Config{Certificates: []tls.Certificate{w.certificate}, MinVersion: tls.VersionTLS12},
	}
	site.StartTLS()
	t.Cleanup(site.Close)
	return site.URL
}

// shop is a site that serves a limited number of pages to each address. A page's body is its path.
type shop struct {
	limit int
	// banned is an address that is refused from the start.
	banned string
	// blockPage makes the site refuse with status 200 and an "Access denied" page, instead of 403.
	blockPage bool

	mu sync.Mutex
	// These are keyed by address. refusing is true if its latest request was refused.
	counts   map[string]served
	refusing map[string]bool
}

func (s *shop) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	address, _, _ := net.SplitHostPort(r.RemoteAddr)
	s.mu.Lock()
	if s.counts == nil {
		s.counts = map[string]served{}
		s.refusing = map[string]bool{}
	}

	n := s.counts[address]

	allowed := n.Pages < int64(s.limit) && address != s.banned
	if allowed {
		n.Pages++
	} else {
		n.Refused++
	}

	s.counts[address] = n
	s.refusing[address] = !allowed
	s.mu.Unlock()

	w.Header().Set("Content-Type", "text/plain")
	if allowed {
		_, _ = io.WriteString(w, r.URL.Path) // #nosec G705 -- plain text
		return
	}
	if !s.blockPage {
		w.WriteHeader(http.StatusForbidden)
	}
	_, _ = io.WriteString(w, "Access denied")
}

func (s *shop) requestsFrom(address string) int {
	s.mu.Lock()
	defer s.mu.Unlock()

	return int(s.counts[address].Pages + s.counts[address].Refused)
}

func (s *shop) liftLimit() {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.limit = math.MaxInt
}

// refusesOnlyBanned reports whether every other address was served its latest request.
func (s *shop) refusesOnlyBanned() bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	for address, refusing := range s.refusing {
		if refusing && address != s.banned {
			return false
		}
	}

	return true
}

// gallery returns the URL of a page with one image on each of n other hosts.
func (w *web) gallery(t *testing.T, n int) string {
	serve := func(contentType, body string) string {
		return w.serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", contentType)
			_, _ = io.WriteString(w, body)
		}))
	}
	var page string
	for range n {
		page += fmt.Sprintf("<img src=%q>\n", serve("image/svg+xml", `<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>`))
	}
	return serve("text/html", page)
}

// startRotatingVendor returns the address of a proxy that gives each tunnel a new exit address.
func startRotatingVendor(t *testing.T) string {
	var tunnels atomic.Int32
	proxy := goproxy.NewProxyHttpServer()
	proxy.Logger, proxy.Tr = log.New(io.Discard, "", 0), &http.Transport{DisableKeepAlives: true}
	proxy.ConnectDial = func(network, target string) (net.Conn, error) {
		n := tunnels.Add(1)
		exit := net.ParseIP(fmt.Sprintf("127.22.%d.%d", n/250, n%250+1))
		return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: exit}}).Dial(network, target)
	}
	vendor := httptest.NewServer(proxy)
	t.Cleanup(vendor.Close)
	return vendor.Listener.Addr().String()
}
