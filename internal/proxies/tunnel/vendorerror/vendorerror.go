// Package vendorerror reads the refusals of proxy vendors, for the gateway and the prober.
package vendorerror

import (
	"cmp"
	"net/http"
	"regexp"
	"strings"
)

// knownCode matches codes of Bright Data, Webshare and Squid. Any other text may repeat the proxy's login.
var knownCode = regexp.MustCompile(`^((client|policy|target)_\d{3,5}|bandwidthlimit|target_connect_resolve_failed|ERR_[A-Z_]+( \d{1,4})?)$`)

// notSentCode matches the codes by which a proxy says that it has not connected to the site.
var notSentCode = regexp.MustCompile(`^(target_connect_resolve_failed|ERR_(CONNECT|SECURE_CONNECT|DNS)_FAIL)\b`)

// causes has the status codes on whose meaning vendors disagree.
var causes = map[int]string{
	http.StatusPaymentRequired:   "the vendor's plan may be used up, or may not include this site",
	http.StatusProxyAuthRequired: "the login may be wrong, or the vendor's plan used up or suspended",
}

// Header is the header of a response.
type Header interface{ Get(name string) string }

// IsCode reports whether a header's value is a known error code, and so is safe to show.
func IsCode(value string) bool { return knownCode.MatchString(value) }

// Code returns the known error code of a response, or "".
func Code(h Header) string {
	return knownCode.FindString(cmp.Or(h.Get("X-Brd-Err-Code"), h.Get("X-Webshare-Reason"), h.Get("X-Squid-Error")))
}

// NotSent reports whether a proxy's error says that the site has not received the request.
func NotSent(h Header) bool { return notSentCode.MatchString(Code(h)) }

// Explain returns a suffix for a message, with the code and the likely causes of a refusal. It may be "".
func Explain(status int, h Header) string {
	text := strings.Trim(Code(h)+"; "+causes[status], "; ")
	if text == "" {
		return ""
	}

	return " (" + text + ")"
}
