package connect

import (
	"cmp"
	"context"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/hostname"
)

var connectionField = regexp.MustCompile(`(?im)^(proxy-)?connection:.*\n`)

// directAddress returns the host and port to connect to if a request bypasses the gateway, and otherwise "".
func (r *relay) directAddress(ctx context.Context, c *crawler, request *http1.Head) string {
	facts, valid := r.describeRequest(ctx, c, request)
	if !valid || r.routes.routeOf(facts) != routeDirect {
		return ""
	}

	return facts.authority()
}

// describeRequest returns the facts of a request. If its target is not valid, the gateway says why.
func (r *relay) describeRequest(ctx context.Context, c *crawler, request *http1.Head) (facts connection, valid bool) {
	if c.captured {
		return c.describe(sentHTTP, request.Get("Host")), true
	}

	authority := request.Target
	if request.Method != http.MethodConnect {
		authority, _ = splitURL(request.Target)
	}

	// httpx omits the brackets of an IPv6 address, except in the Host field of a plain request.
	if i := strings.LastIndexByte(authority, ':'); strings.Count(authority, ":") > 1 && authority[0] != '[' {
		authority = net.JoinHostPort(authority[:i], authority[i+1:])

		if request.Method != http.MethodConnect {
			authority = request.Get("Host")
		}
	}

	host, err := hostname.Normalize(authority)
	if err != nil || host == "" {
		return facts, false
	}

	_, digits, _ := net.SplitHostPort(authority)
	port, _ := strconv.ParseUint(cmp.Or(digits, "80"), 10, 16) // Normalize has checked it
	writes := request.Method == http.MethodPut || request.Method == http.MethodDelete
	suspect := writes || request.Get("Authorization") != "" || port != 80 && port != 443

	return connection{opening: sentToProxy, host: host, port: uint16(port), own: r.routes.isOwn(ctx, host, suspect)}, true
}

// serveDirectly serves one request or tunnel without the gateway.
func (r *relay) serveDirectly(ctx context.Context, c *crawler, request *http1.Head, address string) {
	addresses := []string{address}
	if c.captured {
		addresses = []string{c.to.String(), address}
	}

	server, err := dialDirectly(ctx, addresses...)
	if err != nil {
		refuse(c.tcp, http.StatusBadGateway, "direct_failed", err.Error())

		return
	}

	pump(ctx, c, server, new(atomic.Int64), func(up *upstream) bool {
		if request.Method == http.MethodConnect {
			_, _ = io.WriteString(c.tcp, "HTTP/1.1 200 Connection established\r\n\r\n")
			_, _ = io.Copy(up, c)

			return false
		}

		// A captured client's later requests are for the same server. Any other's may be for a site.
		_, path := splitURL(request.Target)
		head := requestHead(request, path)

		if c.captured || isWebSocket(request) {
			_, _ = io.Copy(up, io.MultiReader(strings.NewReader(string(head)+"\r\n"), c))

			return false
		}

		head = connectionField.ReplaceAll(head, nil)
		body := c.Body(request)

		// A server may take a half-closed connection for a canceled request.
		if body.Send(up, append(head, "Connection: close\r\n\r\n"...), request.Length == http1.Chunked, func(int) {}) == nil {
			_, _ = io.Copy(io.Discard, c)
		}

		return false
	})
}

// dialDirectly connects to the first of the addresses that it can reach. A captured client cannot fall back from IPv6
// by itself, because its connection has seemed to succeed.
func dialDirectly(ctx context.Context, addresses ...string) (tcp *net.TCPConn, err error) {
	for _, address := range slices.Compact(addresses) {
		var conn net.Conn

		if conn, err = (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", address); err == nil {
			tcp, _ = conn.(*net.TCPConn)

			break
		}
	}

	return tcp, err
}

// splitURL returns the authority of an http URL, or "", and the rest.
func splitURL(target string) (authority, path string) {
	rest, ok := strings.CutPrefix(target, "http://")
	if !ok {
		return "", target
	}

	end := strings.IndexAny(rest+"/", "/?")
	authority = rest[strings.LastIndexByte(rest[:end], '@')+1 : end]

	return authority, "/" + strings.TrimPrefix(rest[end:], "/")
}
