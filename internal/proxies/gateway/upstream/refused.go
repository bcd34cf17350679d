package upstream

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/tunnel"
)

const (
	// maxExplanation is how much of the body of a proxy's refusal is passed on.
	maxExplanation = 512
	// maxCode is the length of a country code or a status code.
	maxCode = 3
)

// Withheld explains why an error does not quote a proxy.
const Withheld = "the proxy's own text is withheld, because it may contain the proxy's login"

// ErrLogin means that a proxy has rejected the login of a route.
var ErrLogin = errors.New("the proxy rejected its configured credentials")

// RefusedError is a proxy's refusal of a CONNECT request. It has none of the proxy's own text if the request had a
// login.
type RefusedError struct {
	Head *http1.Head
	// Explanation is the start of the body, or Withheld. It is empty if the body is HTML.
	Explanation string
}

func (e *RefusedError) Error() string {
	text := strings.TrimSpace(fmt.Sprintf("CONNECT returned HTTP %d %s", e.Head.Status, e.Head.Reason))
	text += tunnel.ExplainVendorError(e.Head.Status, e.Head)

	if e.Explanation != "" {
		text += ": " + e.Explanation
	}
	return text
}

// Is reports whether target is ErrLogin, and the refusal is a 407.
func (e *RefusedError) Is(target error) bool {
	return target == ErrLogin && e.Head.Status == http.StatusProxyAuthRequired
}

// refusal returns the error for c.Established.
func (c *Conn) refusal() *RefusedError {
	refused := &RefusedError{Head: &c.Established}
	switch {
	case c.route.hasLogin():
		refused.Explanation = Withheld
	case !strings.Contains(refused.Head.Get("Content-Type"), "html"):
		body := c.Body(refused.Head)
		// Wait only briefly for the body. Many proxies send no Content-Length and leave the connection open, so
		// the end of the body cannot be detected.
		text := body.Peek(maxExplanation, 100*time.Millisecond)
		refused.Explanation = strings.Join(strings.Fields(strings.ToValidUTF8(string(text), "")), " ")
	}
	return refused
}

// withholdText removes from a proxy's response whatever could repeat the route's login. A search would miss some
// encoding of the login, so only fields that hold an IP address or a short or known code are retained.
func (r *Route) withholdText(h *http1.Head) {
	h.Reason = http.StatusText(h.Status)
	h.Fields = slices.DeleteFunc(h.Fields, func(f http1.Field) bool {
		harmless := len(f.Value) <= maxCode || isAddress(f.Value) || h.Status >= http.StatusBadRequest && tunnel.IsVendorCode(f.Value)
		return !harmless || f.Value == r.Username || f.Value == r.Password
	})
}

func isAddress(text string) bool {
	// Check the characters first, because a parse error allocates.
	if strings.Trim(text, "0123456789abcdefABCDEF.:") != "" {
		return false
	}
	_, err := netip.ParseAddr(text)
	return err == nil
}
