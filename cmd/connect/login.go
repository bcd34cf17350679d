package connect

import (
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"strings"

	"example.com/fairlead/internal/pkg/ports"
	"example.com/fairlead/internal/proxies/gateway/http1"
)

var urllib3Agent = regexp.MustCompile(`^($|python-urllib3|sentry)`)

// optionsOf returns the user name of a request, which may add options to those of the flags. ok reports whether the
// request has the password, or needs none.
func (r *relay) optionsOf(c *crawler, request *http1.Head) (options string, ok bool) {
	if c.captured {
		return "", true
	}

	_, encoded, _ := strings.Cut(request.Get("Proxy-Authorization"), " ")
	login, _ := base64.StdEncoding.DecodeString(strings.TrimSpace(encoded)) // an invalid login lacks the password
	options, password, _ := strings.Cut(string(login), ":")
	// Node.js does not decode the user name of a proxy URL.
	if decoded, err := url.PathUnescape(options); err == nil && !strings.Contains(options, "=") && !strings.Contains(decoded, ":") {
		options = decoded
	}

	if r.password == "" || password != "" {
		return options, r.password == "" || subtle.ConstantTimeCompare([]byte(password), []byte(r.password)) == 1
	}

	c.ignoresLogin = c.ignoresLogin || r.admits(c, request)

	return options, c.ignoresLogin
}

// admits reports whether a client may go without the password. Browsers and urllib3 take the proxy's address from the
// variables, but not its login, and fail if they are asked for one. Other clients are asked, and then send their options.
func (r *relay) admits(c *crawler, request *http1.Head) bool {
	ownUser := c.pid != 0 || isOwnUser(addressOf(c.tcp.RemoteAddr()), r.routes.listener)
	if !ownUser || r.requirePassword {
		return false
	}

	notice := c.name + " sends no proxy login; if it has one with options, pass --require-password"

	if r.trust.understandsVariables(c.program) {
		return isUrllib3(c.pid, request)
	}

	if !r.trust.opaque && !r.trust.always {
		notice += ". Its HTTPS is not intercepted: " + opaqueCost + interceptAdvice
	}

	r.log.once(kindOpaque, c.name, notice)

	return true
}

// isUrllib3 recognizes the Python library that Sentry's SDK uses. Its CONNECT requests have no User-Agent.
func isUrllib3(pid int, request *http1.Head) bool {
	maps, _ := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))

	return urllib3Agent.MatchString(request.Get("User-Agent")) && strings.Contains(string(maps), "python")
}

// isOwnUser reports whether the local socket between two addresses belongs to the user of this process. It is false on
// systems that do not list their sockets in /proc.
func isOwnUser(from, to netip.AddrPort) bool {
	sockets, _ := ports.Sockets() // without a list, no socket is known to be this user's
	is := func(a netip.AddrPort, ip net.IP, port uint64) bool {
		return ip.Equal(a.Addr().AsSlice()) && port == uint64(a.Port())
	}

	// A socket that has been closed has user 0, and no inode.
	for _, s := range sockets {
		if is(from, s.LocalAddr, s.LocalPort) && is(to, s.RemAddr, s.RemPort) && s.Inode != 0 {
			return s.UID == uint64(os.Geteuid()) // #nosec G115 -- a user ID is not negative
		}
	}

	return false
}
