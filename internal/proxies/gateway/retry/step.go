package retry

import "time"

// Action is what the gateway does next.
type Action string

const (
	// Send starts an attempt.
	Send Action = "send"
	// Await waits for the attempts that are running.
	Await Action = "await"
	// Control sends a page that the site has served through the proxy that it has just refused.
	Control Action = "control"
	// Deliver gives the client the site's latest response.
	Deliver Action = "deliver"
	// Fail gives the client an error response that was set aside, or else the gateway's own.
	Fail Action = "fail"
)

// Reason is why a step was chosen.
type Reason string

// The reasons.
const (
	ReasonFirst         Reason = "first attempt"
	ReasonRunning       Reason = "an attempt is running"
	ReasonOverdue       Reason = "the response is overdue"
	ReasonAnswered      Reason = "the site has answered"
	ReasonNoProxy       Reason = "no proxy is left"
	ReasonBadBody       Reason = "the client's body is bad"
	ReasonProxyFailed   Reason = "the proxy has failed"
	ReasonVendorFull    Reason = "the vendor has no connection to spare"
	ReasonOutdatedLogin Reason = "the proxy's login may have changed"
	ReasonCertificate   Reason = "two proxies got an invalid certificate"
	ReasonNotRepeatable Reason = "the site may have the request"
	ReasonMayBeRunning  Reason = "the site may be working on the request"
	ReasonTooMany       Reason = "too many attempts have failed"
	ReasonRefused       Reason = "the site has refused the request"
	ReasonNextPool      Reason = "the site refuses the page to this pool"
	ReasonRefusalStands Reason = "waiting does not cure the refusal"
	ReasonOutOfTime     Reason = "the client cannot wait for another attempt"
)

// Step is a decision.
type Step struct {
	Action Action
	Reason Reason

	// Where and After apply to Send. After is how long the request waits by itself, before it waits for a turn.
	Where Where
	After time.Duration
	// Last is Attempt.Last.
	Last bool
	// RetryAfter is when the client may try again, if it could not wait that long.
	RetryAfter time.Duration
}

// Where selects the proxy of an attempt. The zero value selects the session's proxy, or else any.
type Where struct {
	// Exclude lists the UIDs of the proxies to avoid. If it is set, a session stays bound to its own proxy and takes a
	// detour, so that a broken URL cannot move it.
	Exclude []string
	// OrExcluded allows an excluded proxy if no other is available. Brief also does so if the others stay full for a second.
	OrExcluded, Brief bool
	// Prefer is the UID of the proxy to use if it can serve the request.
	Prefer string
	// Dropped is the UID of a proxy that has merely dropped a connection. Another attempt on it is a Repeat.
	Dropped string
	// NextExit asks the session's rotating proxy for another exit address, without moving the session yet.
	NextExit bool
	// ReportExit reports the refused exit address of the session's rotating proxy first, which moves the session.
	ReportExit bool
	// Cause is the reason to give the client if its session moves to the attempt's address.
	Cause string
}
