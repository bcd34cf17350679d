package access

import (
	"net/http"
	"net/url"
)

// This file defines the cookie of a console's session. The console sets it, and so does `fairlead console`. It never
// holds a token, because a browser sends it to every port of the host.

const (
	// SharedSession is the name on the default port, and the prefix of the other names.
	SharedSession = "fairlead_session"
	// SealedSession starts every value that the console sets.
	SealedSession = "sealed."
	// SessionSeconds is how long a sign-in with a token lasts.
	SessionSeconds = 12 * 60 * 60
)

// SessionCookieName returns the cookie's name for a Host header. It includes the port, because a browser shares its cookies between
// the ports of a host.
func SessionCookieName(host string) string {
	if port := (&url.URL{Host: host}).Port(); port != "" {
		return SharedSession + "_" + port
	}

	return SharedSession
}

// NewSessionCookie returns a cookie that holds value for maxAge seconds. A negative maxAge deletes it.
func NewSessionCookie(name, value string, maxAge int, overTLS bool) *http.Cookie {
	return &http.Cookie{ // #nosec G124 -- Secure is set only over TLS, so that a port-forward with plain HTTP works
		Name: name, Value: value, Path: "/", MaxAge: maxAge,
		HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: overTLS,
	}
}
