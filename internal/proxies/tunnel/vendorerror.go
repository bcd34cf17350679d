package tunnel

import (
	"cmp"
	"net/http"
	"regexp"
	"strings"
)

// This file reads the refusals of proxy vendors, for the gateway and the prober.

// knownCode matches codes of Bright Data, Webshare and Squid. Any other text may repeat the proxy's login.
var knownCode = regexp.MustCompile(`^((client|policy|target)_\d{3,5}|bandwidthlimit|target_connect_resolve_failed|ERR_[A-Z_]+( \d{1,4})?)$`)

// notSentCode matches the codes by which a proxy says that it has not connected to the site.
var notSentCode = regexp.MustCompile(`^(target_connect_resolve_failed|ERR_(CONNECT|SECURE_CONNECT|DNS)_FAIL)\b`)

// causes has the status codes on whose meaning vendors disagree.
var causes = map[int]string{
	http.StatusPaymentRequired:   "the vendor's plan may be used up, or may not include this site",
	http.StatusProxyAuthRequired: "the login may be wrong, or the vendor's plan used up or suspended",
}

// VendorHeader is the header of a response.
type VendorHeader interface{ Get(name string) string }

// IsVendorCode reports whether a header's value is a known error code, and so is safe to show.
func IsVendorCode(value string) bool { return knownCode.MatchString(value) }

// VendorCode returns the known error code of a response, or "".
func VendorCode(h VendorHeader) string {
	return knownCode.FindString(cmp.Or(h.Get("X-Brd-Err-Code"), h.Get("X-Webshare-Reason"), h.Get("X-Squid-Error")))
}

// VendorNotSent reports whether a proxy's error says that the site has not received the request.
func VendorNotSent(h VendorHeader) bool { return notSentCode.MatchString(VendorCode(h)) }

// ExplainVendorError returns a suffix for a message, with the code and the likely causes of a refusal. It may be "".
func ExplainVendorError(status int, h VendorHeader) string {
	text := strings.Trim(VendorCode(h)+"; "+causes[status], "; ")
	if text == "" {
		return ""
	}

	return " (" + text + ")"
}
