package gateway

import (
	"net"
	"net/http"
	"strings"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/hostname"
)

var (
	errNotProxied    = invalidRequest("this is a forward proxy: request http://host/path, or CONNECT host:port")
	errNestedConnect = invalidRequest("CONNECT is not supported inside an intercepted tunnel")
)

// target is where a request goes.
type target struct {
	// authority is the host and optional port, as the client wrote them. The host field holds the normalized
	// name or IP address, without the port.
	authority, host string
	// serverName is the name in an intercepted client's TLS handshake (SNI), if it sent one.
	serverName string
	// path includes the query.
	path   string
	secure bool
	// hasUserInfo is true if the URL had a login, which authority omits.
	hasUserInfo bool
	// header holds the header lines of the client's CONNECT request that are forwarded to the upstream proxy.
	header string
}

// parseTarget reads the target of a request. If the request arrived inside an intercepted CONNECT tunnel, `tunnel`
// is that tunnel's target; otherwise it is nil.
func parseTarget(h *http1.Head, tunnel *target) (target, error) {
	if h.Method == http.MethodConnect {
		if tunnel != nil {
			return target{}, errNestedConnect
		}
		return tunnelTarget(h.Target)
	}
	t, absolute := splitURL(h.Target)
	if tunnel != nil {
		inner := *tunnel
		if inner.path = h.Target; absolute {
			inner.path = t.path
			inner.hasUserInfo = t.hasUserInfo
		}
		return inner, nil
	}
	if !absolute {
		return t, errNotProxied
	}
	return t, t.normalize()
}

func tunnelTarget(address string) (target, error) {
	t := target{authority: strings.Clone(address)} // copy, or the tunnel would keep the whole request head in memory
	if _, port, _ := net.SplitHostPort(address); port == "" {
		return t, errNotProxied
	}
	return t, t.normalize()
}

// splitURL splits an absolute URL into a target. It does not parse the path, because sites accept escapes that
// net/url rejects.
func splitURL(text string) (t target, ok bool) {
	scheme, rest, _ := strings.Cut(text, "://")
	switch strings.ToLower(scheme) {
	case "http", "ws":
	case "https", "wss":
		t.secure = true
	default:
		return t, false
	}
	rest, _, _ = strings.Cut(rest, "#")
	t.authority = rest
	if i := strings.IndexAny(rest, "/?"); i >= 0 {
		t.authority, t.path = rest[:i], rest[i:]
	}

	t.hasUserInfo = strings.Contains(t.authority, "@")
	t.authority = strings.TrimSuffix(t.authority[strings.LastIndexByte(t.authority, '@')+1:], ":")
	if !strings.HasPrefix(t.path, "/") {
		t.path = "/" + t.path
	}
	return t, true
}

func (t *target) normalize() (err error) {
	if t.host, err = hostname.Normalize(t.authority); err != nil {
		return invalidRequest("the target " + err.Error())
	}
	if t.host == "" {
		return errNotProxied
	}
	// The host is stored as a long-lived map key in slots.Broker. Copy it, because as a substring of the request
	// head it would keep the whole head in memory.
	t.host = strings.Clone(t.host)
	return nil
}

// address returns the host:port to connect to.
func (t *target) address() string {
	if _, _, err := net.SplitHostPort(t.authority); err == nil {
		return t.authority
	}
	if t.secure {
		return net.JoinHostPort(t.host, "443")
	}
	return net.JoinHostPort(t.host, "80")
}
