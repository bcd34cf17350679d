package fetch

import (
	"errors"
	"net"
	"net/url"
	"strings"

	"example.com/fairlead/internal/pkg/text"
)

// Schemes of URLs.
const (
	SchemeHTTP  = "http"
	SchemeHTTPS = "https"
)

// Origin is the scheme, host and port of a URL. Credentials are scoped to one origin.
type Origin struct{ Scheme, Host, Port string }

// OriginOf returns the normalized origin of u.
func OriginOf(u *url.URL) Origin {
	o := Origin{Scheme: strings.ToLower(u.Scheme), Host: strings.ToLower(u.Hostname()), Port: u.Port()}
	if o.Port == "" {
		o.Port = map[string]string{SchemeHTTP: "80", SchemeHTTPS: "443"}[o.Scheme]
	}
	return o
}

// IsLoopback reports whether host is localhost or a loopback address.
func IsLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// Shown formats u without its user info and query, which may contain secrets.
func Shown(u *url.URL) string {
	bare := url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path, RawPath: u.RawPath}
	if u.RawQuery != "" {
		return bare.String() + "?…"
	}
	return bare.String()
}

// Bare returns the cause of a *url.Error, because the URL in its message may contain secrets. So may text that the
// server sent, so a failed request is reduced to the kind of failure. Other errors are returned unchanged.
func Bare(err error) error {
	var wrapped *url.Error
	switch {
	case !errors.As(err, &wrapped):
		return err
	case wrapped.Op == "parse" || HasClass(wrapped.Err):
		return wrapped.Err
	}

	return text.SafeHTTPError(wrapped)
}
