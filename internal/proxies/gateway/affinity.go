package gateway

import (
	"errors"
	"os"
	"slices"
	"strings"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/upstream"
)

// maxPins limits the hosts for which one client connection has authenticated upstream connections.
const maxPins = 64

var (
	// credentialNames are the parts of header names that mark credentials, as in Cookie, X-Api-Key or X-CSRF-Token.
	credentialNames = []string{"cookie", "auth", "token", "session", "api-key", "apikey", "api_key", "access-key", "subscription-key"}
	// commonFields spares most fields the search for those.
	commonFields = []string{"Host", "User-Agent", "Accept", "Accept-Encoding", "Accept-Language", "Proxy-Authorization", "Proxy-Connection"}
	// connectionSchemes are the authentication schemes that sign in a connection instead of a request (RFC 4559).
	connectionSchemes = []string{"NTLM", "Negotiate", "Kerberos"}
)

// pin identifies the upstream connection that a site has authenticated for one client connection.
type pin struct {
	// uid is the proxy's. The login is stored because that of a rotating proxy differs for each request.
	uid, username, password string
}

// movable reports whether the request may be repeated from another address after the target may have received it.
func (x *exchange) movable() bool { return x.opaque || x.repeatable() && !x.tiedToAddress() }

// tiedToAddress reports whether the request has credentials that a site may revoke when it sees them from a second
// address.
func (x *exchange) tiedToAddress() bool {
	return x.pinned || x.login.session != "" && slices.ContainsFunc(x.request.Fields, isCredential)
}

func isCredential(f http1.Field) bool {
	if slices.ContainsFunc(commonFields, f.Is) {
		return false
	}

	name := strings.ToLower(f.Name)
	// Proxy-Authorization is the client's login to the gateway.
	return !strings.HasPrefix(name, "proxy-") && slices.ContainsFunc(credentialNames, func(part string) bool { return strings.Contains(name, part) })
}

// retryOwnProxy gives the proxy of r another attempt after it failed with err before the request was sent, if another
// proxy would be a loss. A session would move, which signs the crawler out. And a tunnel to a site with a limit per
// proxy would probably share that limit with another tunnel for as long as it lasts.
func (x *exchange) retryOwnProxy(r *response, err error) {
	_, unreachable := errors.AsType[upstream.UnreachableError](err)
	_, badCertificate := errors.AsType[upstream.CertificateError](err)
	switch {
	case unreachable || badCertificate || errors.Is(err, os.ErrDeadlineExceeded):
	case x.login.session != "":
		x.sameProxy = x.attempts == 1 && x.tiedToAddress()
	case x.opaque && r.PerProxy && gotNoReply(err) && x.repeats < maxRepeats/2:
		x.attempts--
		x.repeats++
		x.sameProxy = true
		x.preferred = r.Proxy.UID
	case gotNoReply(err):
		x.dropped = r.Proxy.UID
	}
}

// findPin sets x.pinned if the request authenticates its connection, or follows a request that did.
func (x *exchange) findPin() {
	if existing, ok := x.pins[x.target.host]; ok {
		x.pinned = true
		if x.login.session == "" { // a session stays on its proxy anyway
			x.preferred = existing.uid
		}
		return
	}
	scheme, _, _ := strings.Cut(x.request.Get("Authorization"), " ")
	x.pinned = slices.ContainsFunc(connectionSchemes, func(s string) bool { return strings.EqualFold(s, scheme) })
}

// pinRoute reserves the connections of a route through the proxy with this UID for the client's connection.
func (x *exchange) pinRoute(uid string, route *upstream.Route) {
	route.Owner = x.tcp
	if uid == x.preferred {
		existing := x.pins[x.target.host]
		route.Username, route.Password = existing.username, existing.password
	}
}

// storePin makes the client's later requests to the host use the connection of r.
func (x *exchange) storePin(r *response) {
	if r.Proxy.UID == x.preferred {
		return
	}
	if x.pins == nil || len(x.pins) >= maxPins {
		x.pins = map[string]pin{}
	}
	x.pins[x.target.host] = pin{r.Proxy.UID, r.route.Username, r.route.Password}
}
