package retry

import (
	"time"

	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/pacing"
)

// Result is how an attempt has ended.
type Result int

// The results that are not failures of a proxy.
const (
	// Running means that the attempt awaits its connection or its response.
	Running Result = iota
	// Served means that the client gets the attempt's response, or its tunnel.
	Served
	// Refused means that the site has refused the request, or keeps closing its connections.
	Refused
	// KnownBanPage is a page that every visitor gets, so that another address would not help.
	KnownBanPage
	// KeptBack is an error response that arrived while another attempt was running, and may be due to that attempt.
	KeptBack
	// Abandoned means that another attempt connected first.
	Abandoned
	// NoProxy means that the attempt got no proxy that it may use.
	NoProxy
	// BadBody means that the client's body was malformed or incomplete.
	BadBody
	// VendorFull means that the proxy has no connection to spare now, and is worth waiting for.
	VendorFull
	// OutdatedLogin means that the proxy has rejected a login that may have changed since its lease.
	OutdatedLogin
)

// The failures of a proxy, or of its connection to the site.
const (
	// Unroutable means that the site has no address of the exit's IP version.
	Unroutable Result = iota + OutdatedLogin + 1
	// Unreachable means that the gateway cannot connect to the proxy.
	Unreachable
	// TimedOut means that a handshake did not finish.
	TimedOut
	// BadCertificate means that the site's certificate was invalid, which a proxy that intercepts TLS can cause.
	BadCertificate
	// Dropped means that the connection was closed or reset without a reply.
	Dropped
	// SameLogin means that a new lease has the login that its proxy has just rejected.
	SameLogin
	// Failed is any other failure, such as the proxy's own error page.
	Failed
)

// Progress is how far the request of a failed attempt got.
type Progress int

const (
	// NotSent means that the gateway has not written the request.
	NotSent Progress = iota
	// NotForwarded means that the proxy has read the request, and says that it has not passed it on.
	NotForwarded
	// Sent means that the site may have the request.
	Sent
)

// Attempt is one use of a proxy for a request.
type Attempt struct {
	// Number identifies the attempt within its request.
	Number int
	// Slot is nil for NoProxy.
	Slot *slots.Slot
	// Detour is true if a session's request uses a proxy that the session is not bound to.
	Detour bool
	// PerProxy is slots.Use.PerProxy.
	PerProxy bool
	// Repeat is true if the attempt returns to a proxy that has dropped a connection. It does not count as a further one.
	Repeat bool
	// Excluded is true if the request had failed on this proxy, but no other was available.
	Excluded bool
	// Last is true if the client gets the attempt's response, even if that is a refusal.
	Last bool
	// Overdue is true once the attempt has been silent for so long that another should start beside it. Overtaken is true
	// once a later attempt has got further.
	Overdue, Overtaken bool

	Result   Result
	Progress Progress
	// Ran is how long the proxy had the request before it gave up.
	Ran time.Duration
	// NoAnswer is true if the site may have caused a failure, by closing or not accepting the connection.
	NoAnswer bool
	// SameVersion lists the UIDs of the proxies that cannot reach the site either, for Unroutable.
	SameVersion []string
	// Refusal is set for Refused. For KeptBack, it has only the outcome.
	Refusal Refusal
}

// Refusal holds what the gateway knew when the site refused an attempt.
type Refusal struct {
	pacing.Outcome

	// Verdict is the pacer's. A control replaces it.
	Verdict pacing.Verdict
	// Age is the request's. MaxWait is the age up to which it may wait, and HoldLeft how much longer its refusal may be
	// withheld.
	Age, MaxWait, HoldLeft time.Duration
	// SignedIn is true if the request's session has sent credentials to the host.
	SignedIn bool
	// HasNextPool is true if the request has an ordered list of pools, and a later one has a proxy for it.
	HasNextPool bool
	// HasResponse is true if the gateway holds a response that the client can get.
	HasResponse bool
}

func (r *Refusal) isShortLimit() bool { return r.Explicit() && !r.Rule && r.Age+r.Wait < LongWait }

func (a *Attempt) failed() bool { return a.Result >= Unroutable }

// isFree reports whether the attempt does not count against MaxAttempts. Time bounds those that the site or a vendor
// refuses. A pool may have many more unroutable proxies than a request has attempts.
func (a *Attempt) isFree() bool {
	switch a.Result {
	case Refused, VendorFull, OutdatedLogin, NoProxy:
		return true
	case Unroutable:
		return !a.Excluded
	default:
		return a.Repeat
	}
}

// isSuspect reports whether the proxy is to blame if another reaches the site. An unreachable one needs no such proof,
// unless it is rotating.
func (a *Attempt) isSuspect() bool {
	certain := a.Result == Unreachable && !a.Slot.Proxy.Rotating

	return a.Overtaken || a.failed() && a.Result != Unroutable && !certain
}

// clearsEarlier reports whether the attempt shows that the site, and not their proxies, has failed the earlier ones.
func (a *Attempt) clearsEarlier() bool {
	return a.Result == Refused && a.Refusal.Status == pacing.StatusClosed
}
