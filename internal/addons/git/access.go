package git

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"strings"

	"example.com/fairlead/internal/pkg/fetch"
)

// Access holds the credentials and trust anchors for a repository. The zero value is anonymous.
type Access struct {
	basic                fetch.Credentials
	identity, knownHosts string
	app                  githubApp
	tls                  tlsFiles
}

// tlsFiles are additional trust anchors and a client certificate, in PEM.
type tlsFiles struct{ ca, cert, key string }

// AccessFromSecret reads the data of a credentials Secret. It accepts the keys that Flux uses, and "token".
func AccessFromSecret(data map[string][]byte) (Access, error) {
	// Secrets created from files usually end in a newline.
	get := func(key string) string { return strings.TrimRight(string(data[key]), "\r\n") }
	app, err := githubAppOf(get)
	if err != nil {
		return Access{}, err
	}
	a := Access{
		basic:    fetch.Credentials{Username: get("username"), Password: get("password"), Token: cmp.Or(get("token"), get("bearerToken"))},
		identity: cmp.Or(get("identity"), get("ssh-privatekey")), knownHosts: get("known_hosts"), app: app,
		tls: tlsFiles{ca: cmp.Or(get("ca.crt"), get("caFile")), cert: get("tls.crt"), key: get("tls.key")},
	}
	switch {
	case (a.tls.cert == "") != (a.tls.key == ""):
		return Access{}, fetch.Permanent("a client certificate needs both of the keys tls.crt and tls.key")
	case a.basic.Token+a.identity+a.app.key+a.tls.ca+a.tls.key == "" && (a.basic.Username == "" || a.basic.Password == ""):
		return Access{}, fetch.Permanent("no credentials found: add the keys username and password, or token, or identity and known_hosts, or tls.crt and tls.key, or githubAppID, githubAppInstallationID and githubAppPrivateKey")
	}
	return a, nil
}

// Secrets returns the values that must be masked in messages.
func (a Access) Secrets() [][]byte {
	var all [][]byte
	for _, s := range []string{a.basic.Password, a.basic.Token, a.identity, a.app.key, a.tls.key} {
		if s != "" {
			all = append(all, []byte(s))
		}
	}
	return all
}

// String keeps secrets out of logs.
func (Access) String() string { return "git access" }

// GoString keeps secrets out of %#v.
func (Access) GoString() string { return "git.Access{…}" }

// transport returns an HTTP transport that uses the given CA and client certificate, or r.HTTP if there are
// none.
func (r *Reader) transport(files tlsFiles) (http.RoundTripper, error) {
	if files == (tlsFiles{}) {
		return r.HTTP, nil
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if files.ca != "" && !roots.AppendCertsFromPEM([]byte(files.ca)) {
		return nil, fetch.Permanent("ca.crt or caFile contains no PEM certificate")
	}
	config := &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	if files.cert != "" {
		pair, err := tls.X509KeyPair([]byte(files.cert), []byte(files.key))
		if err != nil {
			return nil, fetch.Permanent("load tls.crt and tls.key: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	// The transport is not reused, so it must leave no connection open.
	return &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, DisableKeepAlives: true}, nil
}
