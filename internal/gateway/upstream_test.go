package gateway

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/elazarl/goproxy"
	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/ports/porttest"
	"example.com/fairlead/internal/gateway/http1"
	"example.com/fairlead/internal/pkg/eventually"
)

const (
	withBody    = "Content-Length: 4\r\n\r\nbody"
	chunkedBody = "Transfer-Encoding: chunked\r\n\r\n4\r\nbody\r\n0\r\n\r\n"
)

func startMicrosocks(t *testing.T) (address string) {
	port := porttest.Port(t)
	cmd := exec.CommandContext(t.Context(), "microsocks", "-i", "127.0.0.1", "-p", port, "-u", "user", "-P", "p@ss")
	check(cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	eventually.Until(t, "microsocks listens", func() bool {
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		return err == nil && conn.Close() == nil
	})
	return "127.0.0.1:" + port
}

func echo(w http.ResponseWriter, r *http.Request) { _, _ = w.Write(must(io.ReadAll(r.Body))) }

func TestEverySchemeCarriesHTTPAndTLS(t *testing.T) {
	direct := goproxy.NewProxyHttpServer()
	direct.Tr, direct.ConnectDial = &http.Transport{}, nil
	// Go's server closes a request's body when the response begins. If goproxy's upload is still reading it, the
	// response is cut off.
	direct.OnRequest().DoFunc(func(r *http.Request, _ *goproxy.ProxyCtx) (*http.Request, *http.Response) {
		r.Body = io.NopCloser(strings.NewReader(string(must(io.ReadAll(r.Body)))))
		return r, nil
	})
	secureProxy, secureTarget := httptest.NewTLSServer(direct), httptest.NewTLSServer(http.HandlerFunc(echo))
	defer secureProxy.Close()
	defer secureTarget.Close()
	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	trust.RootCAs.AddCert(secureProxy.Certificate())
	w := newTestEnv(t)
	check(w.secrets.Create(t.Context(), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "ca", Labels: map[string]string{crawl.LabelCloudInit: "true"}},
		Data:       map[string][]byte{"ca.crt": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secureProxy.Certificate().Raw})},
	}))
	w.add("http", serve(t, direct.ServeHTTP).URL, 10)
	w.add("https", secureProxy.URL, 10, func(p *crawl.Proxy) {
		p.Spec.HealthCheck = &crawl.HealthCheck{CASecretRef: &crawl.LocalSecretRef{Name: "ca"}}
	})
	w.add("socks5", "socks5://user:p%40ss@"+startMicrosocks(t), 10)
	body, deadTarget := strings.Repeat("0123456789", 100_000), porttest.Address(t)
	w.expect("name=socks5:crawler-token", "http://"+deadTarget, "502 upstream_failed")
	for _, scheme := range []string{"http", "https", "socks5"} {
		// A dead target must not sideline the proxy for the requests below.
		if got, _ := w.do("name="+scheme+":crawler-token", http.MethodConnect, deadTarget, "\r\n"); got != "502 upstream_failed" {
			t.Errorf("CONNECT to a dead target through %s: %s", scheme, got)
		}
		proxy := &url.URL{Scheme: "http", Host: w.address, User: url.UserPassword("name="+scheme, "crawler-token")}
		c := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(proxy), TLSClientConfig: trust, DisableKeepAlives: true}}
		for _, target := range []string{serve(t, echo).URL, secureTarget.URL} {
			resp := must(c.Post(target, "text/plain", strings.NewReader(body)))
			if got := must(io.ReadAll(resp.Body)); string(got) != body {
				t.Errorf("%s through %s: %s with %d bytes", target, scheme, resp.Status, len(got))
			}
			check(resp.Body.Close())
		}
	}
	w.awaitLeases(0)
}

func TestFailover(t *testing.T) {
	refusing := func(t *testing.T) string { return "http://" + porttest.Address(t) }
	hangingUp := func(t *testing.T) string {
		return serve(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }).URL
	}
	wrongLogin := func(t *testing.T) string {
		return serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusProxyAuthRequired) }).URL
	}
	replying := func(head string) func(*testing.T) string {
		return func(t *testing.T) string {
			return serveRaw(t, always("HTTP/1.1 "+head+"\r\nContent-Length: 0\r\n\r\n"))
		}
	}
	wrongSOCKSLogin := func(t *testing.T) string { return "socks5://user:wrong@" + startMicrosocks(t) }
	for name, tt := range map[string]struct {
		broken                     func(*testing.T) string
		method, target, rest, want string
	}{
		"unsent POST moves on":      {refusing, "POST", shop, withBody, "body"},
		"CONNECT moves on":          {refusing, "CONNECT", "shop.example:443", "\r\n", "200"},
		"sent GET is repeated":      {hangingUp, "GET", shop, "\r\n", ""},
		"sent POST is not":          {hangingUp, "POST", shop, "\r\n", "502 upstream_failed"},
		"consumed body is not":      {hangingUp, "PUT", shop, chunkedBody, "502 upstream_failed"},
		"buffered body is":          {hangingUp, "PUT", shop, withBody, "body"},
		"refused POST moves on":     {wrongLogin, "POST", shop, withBody, "body"},
		"refused tunnel moves on":   {replying("403 Forbidden"), "CONNECT", "shop.example:443", "\r\n", "200"},
		"proxy's 503 moves on":      {replying("503 X\r\nDate: now\r\nX-Squid-Error: ERR_CONNECT_FAIL"), "GET", shop, "\r\n", ""},
		"vendor's 402 moves on":     {replying("402 X"), "GET", shop, "\r\n", ""},
		"target's 503 is passed on": {replying("503 X\r\nDate: now"), "GET", shop, "\r\n", "503"},
		"rejected login":            {wrongLogin, "GET", shop, "\r\n", ""},
		"rejected login of tunnel":  {wrongLogin, "CONNECT", "shop.example:443", "\r\n", "200"},
		"rejected SOCKS login":      {wrongSOCKSLogin, "POST", shop, withBody, "body"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestEnv(t)
			w.add("a", tt.broken(t), 10)
			w.add("b", serve(t, echo).URL, 10)
			if got, _ := w.do(anyProxy, tt.method, tt.target, tt.rest); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
			w.awaitLeases(0)
		})
	}
}

func TestDeadProxyIsReportedAndNeverBypassed(t *testing.T) {
	w := newTestEnv(t)
	w.add("a", "http://"+porttest.Address(t), 10)
	target := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("the target was contacted directly") })
	w.expect(anyProxy, target.URL, "502 upstream_failed")
	w.expectAfterWait(anyProxy, target.URL, "503 no_match")
}

func TestUpstreamSeesNeitherTokenNorClientAddress(t *testing.T) {
	w := newTestEnv(t)
	upstream := serve(t, func(rw http.ResponseWriter, r *http.Request) {
		rw.Header().Set(headerProxy, "forged")
		_, _ = rw.Write(must(httputil.DumpRequest(r, true)))
	})
	w.add("a", strings.Replace(upstream.URL, "//", "//u:p@", 1), 10)
	got, header := w.do(anyProxy, "POST", shop+"a|b/%2f?q=1;x=%zz", "X-Forwarded-For: 192.0.2.1\r\nConnection: x-hop\r\nX-Hop: 1\r\nCookie: a=b\r\n"+withBody)
	want := "POST http://shop.example/a|b/%2f?q=1;x=%zz HTTP/1.1\r\nContent-Length: 4\r\nCookie: a=b\r\nProxy-Authorization: Basic dTpw\r\n\r\nbody"
	if got != want || header.Get(headerProxy) != "ns/a" {
		t.Errorf("proxy %q saw\n%s\nwant\n%s", header.Get(headerProxy), got, want)
	}
	w.awaitLeases(0)
	counted := map[string]int{}
	for _, family := range must(w.metrics.Gather()) {
		for _, m := range family.GetMetric() {
			name := family.GetName()
			for _, label := range m.GetLabel() {
				name += " " + label.GetValue()
			}
			if n := int(m.GetCounter().GetValue()); n > 0 {
				counted[name] = n
			}
		}
	}
	if diff := cmp.Diff(map[string]int{
		"fairlead_gateway_requests_total crawler test":       1,
		"fairlead_gateway_bytes_total crawler sent test":     4,
		"fairlead_gateway_bytes_total crawler received test": len(want),
	}, counted); diff != "" {
		t.Errorf("counters (-want +got):\n%s", diff)
	}
}

func TestBodiesStreamAndStallsTimeOut(t *testing.T) {
	w := newTestEnv(t, func(o *Options) { o.IdleTimeout = 10 * time.Second })
	w.add("a", serve(t, func(rw http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/silent" {
			_, _ = io.WriteString(rw, "start")
			check(http.NewResponseController(rw).Flush())
		}
		<-r.Context().Done()
	}).URL, 10)
	stream, _ := w.send(anyProxy, http.MethodGet, shop, "\r\n")
	w.send(anyProxy, http.MethodConnect, "shop.example:443", "\r\n")
	w.expect(anyProxy, shop+"silent", "504 timeout")
	if got, err := io.ReadAll(stream.Body); string(got) != "start" || err == nil {
		t.Errorf("a stalled stream returned %q, %v; want its start and an error", got, err)
	}
	w.awaitLeases(0)
}

func TestHeadersAndConnectionsAreBounded(t *testing.T) {
	w := newTestEnv(t, func(o *Options) { o.MaxConnections, o.IdleTimeout = 1, 10*time.Second })
	w.stub("a", 10)
	if got, _ := w.do(anyProxy, http.MethodGet, shop, "Cookie: "+strings.Repeat("x", http1.MaxHead)+"\r\n\r\n"); got != "431 invalid_request" {
		t.Errorf("oversized headers got %q", got)
	}
	_, first := w.send(anyProxy, http.MethodGet, shop, "\r\n")
	w.expect(anyProxy, shop, "a")
	_, _ = io.WriteString(first, "GET / HTTP/1.0\r\n\r\n")
	if got, _ := io.ReadAll(first); len(got) > 0 {
		t.Errorf("a second connection was served while the first was open: %s", got)
	}
}
