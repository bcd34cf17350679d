// Package fetch holds what the chart and git clients share: credentials, error classes, size
// limits, request coalescing and cache eviction.
package fetch

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"net/url"
	"strings"
)

// Credentials authenticate to a server. Token takes precedence over Password.
type Credentials struct {
	Username string
	Password string // #nosec G117 -- the field must hold the secret, to send it to the server
	Token    string // #nosec G117 -- the field must hold the secret, to send it to the server
	// CA holds PEM certificates to trust in addition to the system roots.
	CA string
	// Issuer, if set, supplies short-lived logins for an OCI registry, instead of the other fields.
	Issuer Issuer
}

// Issuer issues logins that expire. Its value must be comparable.
type Issuer interface {
	// Login returns a login with a user name and a password for the registry at host, or a temporary or permanent
	// error. refused is a login that the registry has just refused, or zero. Login returns it again if it is too
	// recent to replace.
	Login(ctx context.Context, host string, refused Credentials) (Credentials, error)
}

// String redacts the credentials.
func (c Credentials) String() string { return "credentials" }

// GoString redacts the credentials for %#v.
func (c Credentials) GoString() string { return "fetch.Credentials{…}" }

// OrNone returns *c, or the zero value if c is nil.
func (c *Credentials) OrNone() Credentials {
	if c == nil {
		return Credentials{}
	}
	return *c
}

// Check validates the credentials. If they contain a login or a token, the server's URL u must use TLS or a
// loopback address.
func (c *Credentials) Check(u *url.URL) error {
	switch {
	case c == nil:
		return nil
	case c.CA != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(c.CA)):
		return Permanent("ca.crt in the Secret of credentialsSecretRef contains no PEM certificate")
	case c.Header() == "":
		return nil
	case strings.ContainsAny(c.Username+c.Password+c.Token, "\r\n"):
		return Permanent("the credentials contain a line break: remove it from the credentialsSecretRef Secret")
	case strings.EqualFold(u.Scheme, SchemeHTTP) && !IsLoopback(u.Hostname()):
		return Permanent("credentials are sent over https only: use an https:// URL for %s, or remove credentialsSecretRef", u.Host)
	}
	return nil
}

// Header returns the Authorization header, or "" without credentials.
func (c Credentials) Header() string {
	switch {
	case c.Token != "":
		return "Bearer " + c.Token
	case c.Username != "" || c.Password != "":
		return "Basic " + base64.StdEncoding.EncodeToString([]byte(c.Username+":"+c.Password))
	}
	return ""
}
