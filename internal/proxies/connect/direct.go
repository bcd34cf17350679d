package connect

import (
	"cmp"
	"context"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/hostname"
)

var connectionField = regexp.MustCompile(`(?im)^(proxy-)?connection:.*\n`)

// directAddress returns the host and port to connect to if a request bypasses the gateway, and otherwise "".
func (r *relay) directAddress(ctx context.Context, c *crawler, request *http1.Head) string {
	authority := request.Target

	switch {
	case c.captured && r.routes.isExempt(c.authorityFor(request.Get("Host"))):
		r.routes.nameDirect(c.authorityFor(request.Get("Host")), "NO_PROXY lists it")

		return c.to.String()
	case c.captured:
		return ""
	case request.Method != http.MethodConnect:
		authority, _ = splitURL(request.Target)
	}

	host, err := hostname.Normalize(authority)
	_, port, _ := net.SplitHostPort(authority)
	port = cmp.Or(port, "80")
	suspect := port != "80" && port != "443" || request.Get("Authorization") != ""

	if err != nil || host == "" || !r.routes.isOwn(ctx, host, suspect) {
		return ""
	}

	address := net.JoinHostPort(host, port)
	r.routes.nameDirect(address, "it is private; --proxy-private sends it through the gateway")

	return address
}

// serveDirectly serves one request or tunnel without the gateway.
func (r *relay) serveDirectly(ctx context.Context, c *crawler, request *http1.Head) {
	server, err := dialDirectly(ctx, r.directAddress(ctx, c, request))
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

func dialDirectly(ctx context.Context, address string) (*net.TCPConn, error) {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", address)
	tcp, _ := conn.(*net.TCPConn)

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
