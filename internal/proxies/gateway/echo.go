package gateway

import (
	"encoding/base64"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/gateway/upstream"
	"example.com/fairlead/internal/proxies/tunnel"
)

// minSearchedPassword is the length from which a password is unlikely to occur in a site's page by chance.
const minSearchedPassword = 10

// withholdProxyPage returns an error to send instead of r, if r is the error page of a proxy that has a login.
// Such a page may repeat the login.
func withholdProxyPage(r *response) error {
	if r.tunneled || r.head.Status < http.StatusBadRequest || r.route.Username == "" && r.route.Password == "" {
		return nil
	}
	if !fromProxy(&r.head) && !repeatsLogin(r) {
		return nil
	}
	return &slots.Refusal{
		Status: r.head.Status, Code: "upstream_failed",
		Message: fmt.Sprintf("proxy %s returned HTTP %d%s: %s", r.Proxy.Name, r.head.Status, tunnel.ExplainVendorError(r.head.Status, &r.head), upstream.Withheld),
	}
}

// repeatsLogin recognizes a proxy's page that looks like a site's, by the usual spellings of the login in it.
func repeatsLogin(r *response) bool {
	parts := []string{r.head.Reason, string(decodedStart(r))}
	for _, f := range r.head.Fields {
		parts = append(parts, f.Value)
	}
	text := strings.Join(parts, "\n")
	has := func(secret string) bool {
		return slices.ContainsFunc([]string{secret, url.QueryEscape(secret), html.EscapeString(secret)}, func(s string) bool { return strings.Contains(text, s) })
	}
	return has(base64.RawStdEncoding.EncodeToString([]byte(r.route.Username+":"+r.route.Password))) ||
		has(r.route.Password) && (len(r.route.Password) >= minSearchedPassword || has(r.route.Username))
}
