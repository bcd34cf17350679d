package probe

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"time"
)

const (
	maxBody   = 64 << 10
	userAgent = "fairlead-probe"
	// squidError marks the responses that Squid generates itself.
	squidError = "X-Squid-Error"
)

// response is the result of one request: the reply, or the error that prevented it.
type response struct {
	url     string
	latency time.Duration
	status  int
	header  http.Header
	body    []byte
	err     error
	// local is our address on the connection to the proxy. It is invalid if connecting failed.
	local netip.Addr
	// fromProxy is true if the proxy generated the response instead of relaying it.
	fromProxy bool
	// tunneled is true if the proxy accepted CONNECT.
	tunneled bool
	// secure is true if the response came through TLS with the probe URL's host.
	secure bool
	// throttled is true for a 429 that the proxy may have sent. That excludes a 429 inside a tunnel, which always
	// comes from the target.
	throttled bool
}

// mayBeSitesBlock reports whether the response is a redirect or a 503 that came through TLS. The verified connection shows
// that the proxy has reached the site.
func (resp response) mayBeSitesBlock() bool {
	isRedirect := resp.status >= http.StatusMultipleChoices && resp.status < http.StatusBadRequest

	return resp.secure && resp.err == nil && (isRedirect || resp.status == http.StatusServiceUnavailable)
}

// refusal is a response to CONNECT other than 200.
type refusal struct {
	status int
	header http.Header
}

func (*refusal) Error() string { return "the proxy refused CONNECT" }

// fetch requests the URL u through t.Proxy, and determines whether the response came from that proxy or from the
// target, which is the server at u.
func fetch(ctx context.Context, t Target, u string) response {
	ctx, cancel := context.WithTimeout(ctx, t.Check.Timeout)
	defer cancel()
	resp := getThrough(ctx, t, u)
	parsed, err := url.Parse(u)
	if err != nil || parsed.Scheme != "http" || t.Proxy.Scheme == "socks5" {
		// This request uses a tunnel, so the sender is already known. A refused CONNECT comes from the proxy, and
		// getThrough has set fromProxy for it. Any response inside the tunnel comes from the target.
		resp.throttled = resp.fromProxy && resp.status == http.StatusTooManyRequests
		return resp
	}
	if cached(resp.header) {
		parsed.RawQuery = strings.TrimPrefix(parsed.RawQuery+"&fairlead-probe="+rand.Text(), "&")
		resp = getThrough(ctx, t, parsed.String())
		resp.url = u
	}
	// Treat every 429 as throttling by the proxy, because finding out who sent it would take another request.
	resp.throttled = resp.status == http.StatusTooManyRequests
	resp.fromProxy = resp.err == nil && !resp.throttled && generatedByProxy(ctx, t, parsed, resp)
	return resp
}

// cached reports whether a cache served the response in spite of Cache-Control: no-cache.
func cached(h http.Header) bool {
	status := strings.Join(h.Values("X-Cache"), ",") + strings.Join(h.Values("Cache-Status"), ",")
	return h.Get("Age") != "" || strings.Contains(strings.ToLower(status), "hit")
}

func getThrough(ctx context.Context, t Target, u string) response {
	var local atomic.Pointer[net.TCPAddr] // atomic, because the dial may outlive a request that timed out
	var tunneled atomic.Bool
	tr := newTransport(t.Check)
	tr.Proxy = http.ProxyURL(t.Proxy.url(t.Credentials))
	tr.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := dialProxy(ctx, t)
		if err == nil {
			address, _ := conn.LocalAddr().(*net.TCPAddr)
			local.Store(address)
		}
		return conn, err
	}
	tr.DialTLSContext = tr.DialContext // used for https proxies only
	tr.OnProxyConnectResponse = func(_ context.Context, _ *url.URL, _ *http.Request, r *http.Response) error {
		if r.StatusCode != http.StatusOK {
			return &refusal{r.StatusCode, r.Header}
		}
		tunneled.Store(true)
		return nil
	}
	resp := get(ctx, tr, u)
	resp.local, resp.tunneled = local.Load().AddrPort().Addr().Unmap(), tunneled.Load()
	var refused *refusal
	if errors.As(resp.err, &refused) {
		resp.status, resp.header, resp.fromProxy, resp.err = refused.status, refused.header, true, nil
	}
	return resp
}

func dialProxy(ctx context.Context, t Target) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", t.Proxy.url(nil).Host)
	if err != nil {
		return nil, err
	}
	if count, ok := ctx.Value(byteCountKey{}).(*byteCount); ok {
		conn = countedConn{conn, count}
	}
	if t.Proxy.Scheme != "https" {
		return conn, nil
	}
	secure := tls.Client(conn, &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: t.Check.ProxyRoots, ServerName: t.Proxy.Host})
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return secure, nil
}

// newTransport returns a transport that never reuses a connection, because reuse would hide a proxy that
// accepts no new connections.
func newTransport(c Check) *http.Transport {
	return &http.Transport{
		DisableKeepAlives:      true,
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxBody,
		TLSClientConfig:        &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: c.Roots},
	}
}

// get fetches u with tr. It does not follow redirects.
func get(ctx context.Context, tr *http.Transport, u string) response {
	defer tr.CloseIdleConnections() // also aborts an unfinished handshake
	resp := response{url: u}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u, nil)
	if err != nil {
		resp.err = errors.New("invalid URL; correct it in healthCheck")
		return resp
	}
	req.Header = http.Header{"User-Agent": {userAgent}, "Cache-Control": {"no-cache, no-store"}, "Pragma": {"no-cache"}}
	start := time.Now()
	httpResp, err := tr.RoundTrip(req)
	if err != nil {
		resp.err = err
		return resp
	}
	defer func() { _ = httpResp.Body.Close() }()
	resp.status, resp.header = httpResp.StatusCode, httpResp.Header
	resp.secure = req.URL.Scheme == "https"
	resp.body, resp.err = io.ReadAll(io.LimitReader(httpResp.Body, maxBody))
	resp.latency = time.Since(start)
	return resp
}
