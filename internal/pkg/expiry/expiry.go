// Package expiry tracks when the certificates that Fairlead uses expire.
package expiry

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"
)

// Notice is how long before its expiry a certificate needs attention, unless its lifetime is short.
const Notice = 30 * 24 * time.Hour

// notBeforeSuffix forms the key of a certificate's start date in Header.
const notBeforeSuffix = ".not-before"

// Header carries a gateway's certificates to the API, as the result of Encode.
const Header = "Fairlead-Certificates"

// Certificate is a certificate or chain that Fairlead uses.
type Certificate struct {
	Name string
	// What names it in a sentence, and Effect says what fails once it has expired.
	What, Effect, Remedy string
	// NotBefore is zero if it is unknown.
	NotBefore, NotAfter time.Time
}

// The certificates of a gateway, without their dates.
var (
	GatewayCA = Certificate{
		Name: "gateway-ca", What: "the gateway's CA", Effect: "clients reject intercepted HTTPS",
		Remedy: "replace the files of --gateway-ca-cert and --gateway-ca-key (the chart's gateway.intercept.caSecret), and make the clients trust the new CA",
	}
	GatewayTLS = Certificate{
		Name: "gateway-tls", What: "the gateway's TLS certificate", Effect: "clients cannot connect to the gateway",
		Remedy: "replace the files of --gateway-tls-cert and --gateway-tls-key (the chart's gateway.tls.secret); no restart is needed",
	}
)

// Of returns c with the earliest expiry in a chain of DER certificates, or nothing if none can be parsed.
func (c Certificate) Of(chain [][]byte) []Certificate {
	for _, der := range chain {
		if parsed, err := x509.ParseCertificate(der); err == nil && (c.NotAfter.IsZero() || parsed.NotAfter.Before(c.NotAfter)) {
			c.NotBefore = parsed.NotBefore
			c.NotAfter = parsed.NotAfter
		}
	}
	if c.NotAfter.IsZero() {
		return nil
	}
	return []Certificate{c}
}

// OfPEM is Of for a chain in PEM.
func (c Certificate) OfPEM(text []byte) []Certificate {
	var chain [][]byte
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		chain = append(chain, block.Bytes)
	}
	return c.Of(chain)
}

// Due reports whether c has expired, or expires within both Notice and a quarter of its lifetime. Certbot and
// cert-manager renew when a third is left, so a renewal that is on schedule raises no alert.
func (c Certificate) Due(now time.Time) bool {
	lifetime := max(0, c.NotAfter.Sub(c.NotBefore))
	return c.NotAfter.Sub(now) < min(Notice, lifetime/4)
}

// Describe says when c expires, and with what effect.
func (c Certificate) Describe(now time.Time) string {
	date := c.NotAfter.UTC().Format("2006-01-02 15:04 UTC")
	switch {
	case !c.NotAfter.After(now):
		return fmt.Sprintf("%s expired on %s, so %s", c.What, date, c.Effect)
	case c.Due(now):
		return fmt.Sprintf("%s expires on %s, in %s; after that, %s", c.What, date, duration.ShortHumanDuration(c.NotAfter.Sub(now)), c.Effect)
	}
	return c.What + " is valid until " + date
}

// Encode returns the value of Header.
func Encode(certificates []Certificate) string {
	values := url.Values{}
	for _, c := range certificates {
		values.Set(c.Name, c.NotAfter.UTC().Format(time.RFC3339))
		values.Set(c.Name+notBeforeSuffix, c.NotBefore.UTC().Format(time.RFC3339))
	}
	return values.Encode()
}

// reportLasts is how long one gateway's report outweighs later dates from others. A gateway with clients reports
// several times within it.
const reportLasts = 15 * time.Second

// Reports holds the earliest expiry that the gateways have recently reported for each of their certificates. Its zero
// value is ready, and it is safe for concurrent use.
type Reports struct {
	mu           sync.Mutex
	certificates map[string]Certificate
	received     map[string]time.Time
}

// Add records a value of Header. It ignores what it cannot parse.
func (r *Reports) Add(header string, now time.Time) {
	values, _ := url.ParseQuery(header)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.certificates == nil {
		r.certificates, r.received = map[string]Certificate{}, map[string]time.Time{}
	}
	for _, c := range []Certificate{GatewayCA, GatewayTLS} {
		var err error
		c.NotBefore, _ = time.Parse(time.RFC3339, values.Get(c.Name+notBeforeSuffix)) // without it, the full Notice applies
		c.NotAfter, err = time.Parse(time.RFC3339, values.Get(c.Name))
		switch stale := now.Sub(r.received[c.Name]) > reportLasts; {
		case err == nil && (stale || !c.NotAfter.After(r.certificates[c.Name].NotAfter)):
			r.certificates[c.Name], r.received[c.Name] = c, now
		case stale: // the gateways no longer have this certificate
			delete(r.certificates, c.Name)
		}
	}
}

// Certificates returns the reported certificates.
func (r *Reports) Certificates() []Certificate {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.certificates))
}
