package gateway

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

func TestMessagesPassAsSent(t *testing.T) {
	w := newTestEnv(t)
	w.add("a", serveRaw(t, func(r rawRequest) string {
		return strings.Replace(page(200, r.head), "\r\n", "\r\nset-cookie: a=\x01b\r\nbroken line\r\n", 1)
	}), 10)
	const fields = "sec-ch-ua: x\r\nDNT: 1\r\nAccept-Language: de\r\n"
	conn := w.write(anyProxy, http.MethodGet, shop+"50%-off", fields+"Connection: close\r\n\r\n")
	got := string(must(io.ReadAll(conn)))
	if !strings.HasPrefix(got, "HTTP/1.1 200 OK\r\nset-cookie: a=\x01b\r\nDate") ||
		!strings.HasSuffix(got, "GET http://shop.example/50%-off HTTP/1.1\r\nHost: shop.example\r\n"+fields+"\r\n") {
		t.Errorf("got %q", got)
	}
	for _, framing := range []string{"Content-Length: 1\r\nContent-Length: 2\r\n", "Transfer-Encoding: gzip\r\n", "Content-Length : 1\r\n"} {
		got, _ := w.do(anyProxy, http.MethodPost, shop, framing+"\r\nxx")
		equal(t, framing, got, "400 invalid_request")
	}
}

func TestTruncatedBodyIsAnError(t *testing.T) {
	testutil.NeedsPrograms(t, "curl")

	w := newTestEnv(t)
	w.add("a", serveRaw(t, func(r rawRequest) string {
		_, _ = io.WriteString(r.conn, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\npart\r\n")
		_ = r.conn.Close()
		return ""
	}), 10)
	for _, version := range []string{"--http1.0", "--http1.1"} {
		out, err := exec.CommandContext(t.Context(), "curl", "-sS", version, "--noproxy", "", "-x", "http://"+anyProxy+"@"+w.address, shop).CombinedOutput()
		if exit, _ := errors.AsType[*exec.ExitError](err); exit == nil || exit.ExitCode() != 18 && exit.ExitCode() != 56 {
			t.Errorf("curl %s: %v: %s", version, err, out)
		}
	}
}

func TestConnectionClosedByTheProxyIsReplaced(t *testing.T) {
	w := newTestEnv(t)
	w.add("a", serveRaw(t, func(r rawRequest) string {
		_, _ = io.WriteString(r.conn, page(200, "a"))
		_ = r.conn.Close()
		return ""
	}), 1)
	w.expect(anyProxy, shop, "a", "a", "a")
}

func TestSOCKSClientsLogIn(t *testing.T) {
	testutil.NeedsPrograms(t, "curl")

	w := newTestEnv(t)
	w.add("a", tunnelTo(t, serve(t, echo).Listener.Addr().String(), "127.0.0.1", new(atomic.Int32)), 10)
	for login, works := range map[string]bool{"name=a:crawler-token@": true, "name=b:crawler-token@": false, "any:wrong@": false, "": false} {
		out, _ := exec.CommandContext(t.Context(), "curl", "-sS", "--noproxy", "", "-x", "socks5h://"+login+w.address, "-d", "hello", shop).CombinedOutput()
		if (string(out) == "hello") != works {
			t.Errorf("login %q: %s", login, out)
		}
	}
}

func TestWebSocketUpgradesWithoutConnect(t *testing.T) {
	w := newTestEnv(t)
	target := serveRaw(t, func(r rawRequest) string {
		if strings.Contains(r.head, "Upgrade: websocket") {
			return "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
		}
		return r.head
	})
	w.add("a", tunnelTo(t, strings.TrimPrefix(target, "http://"), "127.0.0.1", new(atomic.Int32)), 10)
	resp, conn := w.send(anyProxy, http.MethodGet, "ws://shop.example/chat", "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	must(io.WriteString(conn, "frame\r\n\r\n"))
	got := make([]byte, len("frame"))
	must(io.ReadFull(conn, got))
	equal(t, "upgrade", []string{resp.Status, resp.Header.Get("Upgrade"), string(got)}, []string{"101 Switching Protocols", "websocket", "frame"})
}

func TestListenerServesTLS(t *testing.T) {
	identity := httptest.NewTLSServer(nil)
	t.Cleanup(identity.Close)
	w := newTestEnv(t, func(o *Options) { o.TLS = &tls.Config{Certificates: identity.TLS.Certificates} })
	w.stub("a", 10)
	c := identity.Client()
	c.Transport.(*http.Transport).Proxy = http.ProxyURL(must(url.Parse("https://" + anyProxy + "@" + w.address)))
	equal(t, "over TLS", fetch(c, "GET", shop, 1), []string{"200 ns/a"})
	w.expect(anyProxy, shop, "400 invalid_request")
}

func TestMappedNetworksNeedNoLogin(t *testing.T) {
	networks := must(LoadNetworks(writeFile(t, "clients.yaml", `clients:
- {cidr: 127.0.1.0/24, token: crawler-token, options: name=a}
- {cidr: 127.0.1.2/32, tokenFile: `+writeFile(t, "token", "crawler-token\n")+`, options: name=b}
`)))
	w := newTestEnv(t, func(o *Options) { o.Networks = networks })
	w.stub("a", 10)
	w.stub("b", 10)
	for source, want := range map[string]string{"127.0.1.1": "200 ns/a", "127.0.1.2": "200 ns/b", "127.0.0.1": "407  unauthorized"} {
		dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
		c := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(&url.URL{Host: w.address}), DialContext: dialer.DialContext, DisableKeepAlives: true}}
		equal(t, source, fetch(c, "GET", shop, 1), []string{want})
	}
	for entry, want := range map[string]string{
		"{cidr: 0.0.0.0/0, token: x}": "open proxy", "{cidr: 10.1.2.3, token: x}": "not a network", "{cidr: 10.0.0.0/8}": "either token",
		"{cidr: 10.0.0.0/8, token: x, options: eu}": "options", "{net: 10.0.0.0/8}": `unknown field "net"`,
	} {
		if _, err := LoadNetworks(writeFile(t, "clients.yaml", "clients: ["+entry+"]")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", entry, err, want)
		}
	}
}

func isReset(err error) bool { return errors.Is(err, syscall.ECONNRESET) }

func FuzzLogin(f *testing.F) {
	for _, user := range []string{"any", "a=b|c,d!=e,session=s,intercept", "=", "!=", "a=|", "session!=x", "a=\x00"} {
		f.Add(user)
	}
	f.Fuzz(func(t *testing.T, user string) {
		l, err := parseLogin(user, "token")
		if err == nil && (l.token != "token" || strings.ContainsAny(l.session+strings.Join(l.selection.Names(), ""), ",\x00\r\n")) {
			t.Errorf("%q was read as %+v", user, l)
		}
	})
}
