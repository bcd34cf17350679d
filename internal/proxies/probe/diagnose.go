package probe

import (
	"bufio"
	"cmp"
	"context"
	"encoding/base64"
	"io"
	"net"
	"net/http"
	"net/url"
)

// generatedByProxy reports whether the response to a plain HTTP request came from the proxy rather than the
// target.
//
// Not every proxy rejects a login with 407: tinyproxy sends 401, and others 402 or 403. So if a 4xx response
// does not identify its sender, generatedByProxy sends a CONNECT request, which only the proxy can answer. If
// the two responses look alike, the proxy also generated the first one.
func generatedByProxy(ctx context.Context, t Target, u *url.URL, resp response) bool {
	if resp.status == http.StatusProxyAuthRequired || resp.header.Get(squidError) != "" || resp.header.Get("Proxy-Authenticate") != "" {
		return true
	}
	if !isClientError(resp.status) {
		return false
	}
	address := net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80"))
	request := "CONNECT " + address + " HTTP/1.1\r\nHost: " + address + "\r\n"
	if user := t.Credentials; user != nil {
		password, _ := user.Password()
		request += "Proxy-Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)) + "\r\n"
	}
	return exchange(ctx, t, request+"\r\n", func(r *bufio.Reader) bool {
		connectResp, err := http.ReadResponse(r, nil)
		return err == nil && connectResp.StatusCode == resp.status && sameSender(connectResp.Header, resp.header)
	})
}

// sameSender reports whether two responses appear to come from the same server. Equal status codes do not show
// that: the target may answer the probe with 403, while a proxy that allows CONNECT only to port 443 answers the
// CONNECT request with a 403 of its own.
func sameSender(a, b http.Header) bool {
	for _, name := range []string{"Server", "Via", "Content-Type", squidError} {
		if a.Get(name) != b.Get(name) {
			return false
		}
	}
	return true
}

// responsive reports whether the proxy answers a request that involves no target. This distinguishes a hung
// proxy, whose kernel still accepts connections, from a proxy that is waiting for a hung target.
func responsive(ctx context.Context, t Target) bool {
	ctx, cancel := context.WithTimeout(ctx, min(t.Check.Timeout, diagnosisTimeout))
	defer cancel()
	request, want := "OPTIONS * HTTP/1.0\r\nMax-Forwards: 0\r\n\r\n", "HTTP/"
	if t.Proxy.Scheme == "socks5" {
		request, want = "\x05\x02\x00\x02", "\x05" // the greeting of RFC 1928
	}
	return exchange(ctx, t, request, func(r *bufio.Reader) bool {
		got, _ := r.Peek(len(want))
		return string(got) == want
	})
}

// exchange sends request to the proxy on a new connection and checks the reply.
func exchange(ctx context.Context, t Target, request string, check func(*bufio.Reader) bool) bool {
	conn, err := dialProxy(ctx, t)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_, err = io.WriteString(conn, request)
	return err == nil && check(bufio.NewReader(io.LimitReader(conn, maxBody)))
}
