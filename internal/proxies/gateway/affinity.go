package gateway

import (
	"slices"
	"strings"

	"example.com/fairlead/internal/proxies/gateway/http1"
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

func isCredential(f http1.Field) bool {
	if slices.ContainsFunc(commonFields, f.Is) {
		return false
	}

	name := strings.ToLower(f.Name)
	// Proxy-Authorization is the client's login to the gateway.
	return !strings.HasPrefix(name, "proxy-") && slices.ContainsFunc(credentialNames, func(part string) bool { return strings.Contains(name, part) })
}

// findPin sets x.facts.Pinned if the request authenticates its connection, or follows a request that did.
func (x *exchange) findPin() {
	if existing, ok := x.pins[x.target.host]; ok {
		x.facts.Pinned = true
		if x.login.session == "" { // a session stays on its proxy anyway
			x.facts.Prefer = existing.uid
		}
		return
	}
	scheme, _, _ := strings.Cut(x.request.Get("Authorization"), " ")
	x.facts.Pinned = slices.ContainsFunc(connectionSchemes, func(s string) bool { return strings.EqualFold(s, scheme) })
}

// pinRoute reserves the connections of r's route for the client's connection.
func (x *exchange) pinRoute(r *response) {
	r.route.Owner = x.tcp
	if r.preferred {
		existing := x.pins[x.target.host]
		r.route.Username = existing.username
		r.route.Password = existing.password
	}
}

// storePin makes the client's later requests to the host use the connection of r.
func (x *exchange) storePin(r *response) {
	if r.preferred {
		return
	}
	if x.pins == nil || len(x.pins) >= maxPins {
		x.pins = map[string]pin{}
	}
	x.pins[x.target.host] = pin{r.Proxy.UID, r.route.Username, r.route.Password}
}
