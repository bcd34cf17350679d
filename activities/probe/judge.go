package probe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"

	"example.com/fairlead/internal/pkg/text"
)

const maxMessage = 512

func (a answer) judge(c Check) Result {
	where := origin(a.url)
	switch {
	case a.throttled && a.status != c.ExpectedStatus:
		return a.judgeThrottled()
	case a.err != nil:
		return a.judgeError()
	case a.fromProxy:
		return a.judgeProxyResponse()
	case a.status != c.ExpectedStatus && blocks(a.status):
		return failed(Blocked, "%s answered %d, expected %d; set healthCheck.url to a URL that accepts this proxy, or change expectedStatus", where, a.status, c.ExpectedStatus)
	case a.status != c.ExpectedStatus:
		return failed(Dead, "%s answered %d, expected %d", where, a.status, c.ExpectedStatus)
	case !bytes.Contains(a.body, []byte(c.BodyContains)):
		return failed(Dead, "%s answered without %q in its first 64 KiB", where, c.BodyContains)
	}
	return Result{Verdict: Healthy, Latency: a.latency}
}

func (a answer) judgeThrottled() Result {
	r := failed(Blocked, "the proxy or %s answered 429; probes of this host are slowed down", origin(a.url))
	if a.fromProxy {
		r = failed(RateLimited, "the proxy answered 429; probes of this host are slowed down. If this persists, check the limits of the vendor account")
	}
	r.Throttled = true
	return r
}

func (a answer) judgeError() Result {
	// net/http does not export the types of its SOCKS errors.
	var op *net.OpError
	socks := errors.As(a.err, &op) && op.Op == "socks connect"
	switch {
	case socks && strings.Contains(op.Err.Error(), "authentication"):
		return failed(Auth, "the proxy rejected the login (%s); check it in authSecretRef or the pool's list", op.Err)
	case socks && strings.Contains(op.Err.Error(), "not allowed by ruleset"):
		return failed(Forbidden, "the proxy refused to connect to %s; check its access rules", origin(a.url))
	}
	return failed(Dead, "%s: %s", origin(a.url), a.explain())
}

func (a answer) judgeProxyResponse() Result {
	status := strings.TrimSpace(fmt.Sprint(a.status, " ", a.header.Get(squidError)))
	switch {
	case a.status == http.StatusProxyAuthRequired, a.status == http.StatusUnauthorized, a.header.Get("Proxy-Authenticate") != "":
		return failed(Auth, "the proxy rejected the login (%s); check it in authSecretRef or the pool's list", status)
	case clientError(a.status):
		return failed(Forbidden, "the proxy refused to fetch %s (%s); check the login and the proxy's access rules", origin(a.url), status)
	}
	return failed(Dead, "the proxy could not fetch %s (%s)", origin(a.url), status)
}

func (a answer) explain() string {
	var op *net.OpError
	switch {
	case errors.Is(a.err, context.DeadlineExceeded), errors.Is(a.err, os.ErrDeadlineExceeded):
		return "no answer in time (healthCheck.timeout)"
	case errors.As(a.err, &op) && op.Op == "proxyconnect":
		return fmt.Sprintf("cannot use the proxy: %s", op.Err)
	case strings.Contains(a.err.Error(), `malformed HTTP response "\x05`):
		return "the proxy replied in SOCKS5; set its scheme to socks5"
	}
	return a.err.Error()
}

func failed(v Verdict, format string, args ...any) Result {
	return Result{Verdict: v, Message: clean(fmt.Sprintf(format, args...))}
}

func clean(message string) string {
	return text.Head(strings.ToValidUTF8(message, "?"), maxMessage, "…")
}

func blocks(status int) bool {
	return status == http.StatusUnauthorized || status == http.StatusForbidden || status == http.StatusTooManyRequests
}

func clientError(status int) bool { return status >= 400 && status < 500 }

// origin is the part of a URL that messages may show. Its user, path and query may be secret.
func origin(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return "target"
	}
	return u.Scheme + "://" + u.Host
}
