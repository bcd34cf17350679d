//go:build verify

package gateway

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"github.com/elazarl/goproxy"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func startMicrosocks(t *testing.T) (address string) {
	port := testutil.ReservePort(t)
	cmd := exec.CommandContext(t.Context(), "microsocks", "-i", "127.0.0.1", "-p", port, "-u", "user", "-P", "p@ss")
	check(cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	eventually.Until(t, "microsocks listens", func() bool {
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		return err == nil && conn.Close() == nil
	})
	return "127.0.0.1:" + port
}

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
	body := strings.Repeat("0123456789", 100_000)
	deadTarget := testutil.ReserveAddress(t)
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
	refusing := func(t *testing.T) string { return "http://" + testutil.ReserveAddress(t) }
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
		"target's 500 is passed on": {replying("500 X\r\nDate: now"), "GET", shop, "\r\n", "500"},
		"target's 503 is retried":   {replying("503 X\r\nDate: now"), "GET", shop, "\r\n", ""},
		"target's 503 to a POST":    {replying("503 X\r\nDate: now"), "POST", shop, withBody, "503"},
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
