package retry

import (
	"time"

	"example.com/fairlead/internal/proxies/pacing"
)

// Request holds the facts about a request that its attempts do not change.
type Request struct {
	// Arrived is when the request first needed a proxy.
	Arrived time.Time
	// Opaque is true for a tunnel that is not intercepted. Its request is only the ClientHello, if any.
	Opaque bool
	// Control is true for a request that the gateway repeats by itself, to compare its response with a refusal.
	Control bool
	// Plain is true in plain mode, in which no response counts as a refusal.
	Plain bool

	// Idempotent is true if RFC 9110 allows a client to repeat the method.
	Idempotent bool
	// Streamed is true if the body is not buffered, and so can be sent only once.
	Streamed bool
	// AnonymousRead is true for a GET or HEAD without a query or credentials. Any other GET may advance a cursor, or act
	// for an account.
	AnonymousRead bool
	// Replay and NoReplay are the site's setting for duplicating a slow request.
	Replay, NoReplay bool
	// AtOnce is the time within which a proxy that fails has probably not forwarded the request.
	AtOnce time.Duration

	// Session is true if the request names a session, and Credentials if it has a header such as Cookie.
	Session, Credentials bool
	// Pinned is true if the site has authenticated the upstream connection.
	Pinned bool
	// Prefer is the UID of the proxy to try first, if any. Avoid is that of the session's proxy, if it keeps failing.
	Prefer, Avoid string
}

// Repeatable reports whether the request may be sent again after the site may have received it.
func (r *Request) Repeatable() bool { return r.Idempotent && !r.Streamed }

// TiedToAddress reports whether the request has credentials that a site may revoke when it sees them from a second
// address.
func (r *Request) TiedToAddress() bool { return r.Pinned || r.Session && r.Credentials }

// Movable reports whether the request may be repeated from another address after the site may have received it.
func (r *Request) Movable() bool { return r.Opaque || r.Repeatable() && !r.TiedToAddress() }

// MayDuplicate reports whether a second proxy may get the request while the site may be working on it. An export with a
// cursor would lose a page, because each copy of the request advances the cursor.
func (r *Request) MayDuplicate() bool {
	switch {
	case r.Opaque: // the request is at most a ClientHello without early data
		return true
	case r.Plain, r.NoReplay, !r.Movable():
		return false
	default:
		return r.Replay || r.AnonymousRead
	}
}

// WouldDuplicate reports whether another attempt would duplicate one that its proxy gave up on after the given time,
// although that is not allowed. A proxy that fails late has probably timed out, while the site is still working.
func (r *Request) WouldDuplicate(ran time.Duration) bool { return ran > r.AtOnce && !r.MayDuplicate() }

// MayRepeatRefused reports whether the request may be sent again after the refusal o. A 429, or a 403 that asks for
// a wait, says that the site has not carried it out.
func (r *Request) MayRepeatRefused(o pacing.Outcome) bool {
	return r.Repeatable() || !r.Streamed && o.Explicit() && o.Status/100 == 4
}
