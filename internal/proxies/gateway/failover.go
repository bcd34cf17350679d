package gateway

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/gateway/upstream"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/reservation"
	"example.com/fairlead/internal/proxies/traffic"
)

// maxAttempts limits the attempts for one request that fail. Each uses a different proxy. The exception is a
// rotating proxy, which has many exit addresses and may be tried again.
const maxAttempts = 4

// maxRepeats limits the further attempts on a proxy that dropped a connection, but is still the best choice.
const maxRepeats = 8

// attempt is one use of a proxy for a request. It holds a slot, which is the right to send one request or tunnel
// at a time through that proxy.
type attempt struct {
	slots.Use
	turn grantedTurn
	// detour is true if a session's request uses a proxy that the session is not bound to.
	detour bool
	// nextExit is true if the attempt stays on the session's rotating proxy, but asks it for a different exit
	// address. It does so by sending the proxy a new session ID (see failover.route).
	nextExit bool
	// waited is how long it took to get the slot.
	waited time.Duration
}

// failover selects one proxy after another for a request. Its methods in blame.go assign the blame for failures.
type failover struct {
	*peer
	target target
	// arrived is when the request first needed a slot.
	arrived time.Time
	// opaque is true for a tunnel that is not intercepted. Its request is only the ClientHello, if any.
	opaque bool
	// control is true if the request is not the client's, but a control. refusedBy is the UID of the latest proxy on which
	// the site has refused the request.
	control   bool
	refusedBy string
	// sections and held describe the request to the pacer and to pacing.HoldMemory. They are zero for a tunnel.
	sections pacing.Sections
	held     pacing.ClientRequest
	// testsWait is true if the first attempt is sent during a wait that the site has asked for.
	testsWait bool
	// site is nil until lockSite.
	site *siteRecord
	// drops counts the attempts whose connection closed after the request.
	drops int
	// retryAfter is the time until the site's next turn, if the request could not wait for that.
	retryAfter time.Duration
	// attempts does not include the repeats, which also count the refusals.
	attempts, repeats int
	latest            attempt
	tried             []string
	// rejections has the proxies whose login was fetched again for this request, by UID.
	rejections map[string]loginRejection
	// preferred, if set, is the UID of the proxy for the first attempt.
	preferred string
	// sameProxy makes the next attempt reuse the session's proxy, or the same rotating proxy. tryExit also makes
	// that attempt ask for a different exit address (see attempt.nextExit).
	sameProxy, tryExit bool
	// suspects are the slots whose failure may have been the target's fault. refusedExit is a session's slot on a rotating
	// proxy that was refused. Both are blamed only if a later attempt succeeds (see recordSuccess).
	suspects    []*slots.Slot
	refusedExit *slots.Slot
	// cooldowns are reported only if another address is served the request.
	cooldowns []cooldown
	// moved is the reason that the session was moved to another proxy, for the Fairlead-Session-Moved header.
	// cause is the reason that the latest attempt was abandoned.
	moved, cause string
	// dropped is the UID of the latest attempt's proxy, if that dropped the connection before the request was sent.
	dropped string
	// waited is how long all attempts waited for their slots, or the request's age once it has been refused.
	waited time.Duration
	// saturated is the request's age when a vendor last had no capacity for it.
	saturated time.Duration
	// waitedInVain is how long the request last waited for a slot without getting one.
	waitedInVain time.Duration
	err          error
}

// next gets a slot for another attempt. The caller must return the slot with Broker.Put. If noWait is true,
// next fails with slots.ErrNoOther instead of waiting for a busy proxy.
//
// When retrying on another proxy, next leaves the session out of the slot request, so the session stays bound to
// its own proxy. The session moves only if the retry succeeds (see recordSuccess), so a broken URL cannot move it.
func (f *failover) next(ctx context.Context, noWait bool) (attempt, error) {
	r := f.slotRequest()
	r.Hurry = noWait
	r.Waited = f.waited
	r.Saturated = f.saturated
	started := time.Now()
	f.arrived = cmp.Or(f.arrived, started)
	a, err := f.getSlot(ctx, r)
	if refusal, ok := errors.AsType[*slots.Refusal](err); ok && refusal.Code == slots.CodeByteLimit && r.Session != "" {
		// The session may be bound to a pool that has reached its limit, while another pool can serve it.
		r.Session, r.Exclude, f.cause = "", slices.Clone(f.tried), slots.CodeByteLimit
		a, err = f.acquire(ctx, r)
		a.detour = true
	}
	a.waited = time.Since(started)
	if err != nil {
		f.waitedInVain = a.waited
		if errors.Is(err, context.Canceled) && ctx.Err() == nil {
			f.countRefusal(traffic.Refused{Status: statusClientGone, Reason: "client_gone"}, f)
		}
		return a, err
	}

	f.crawl.used(a)

	f.waited += a.waited
	if a.Moved != "" {
		f.moved = a.Moved
	}
	f.attempts++
	f.latest, f.sameProxy, f.tryExit = a, false, false
	return a, nil
}

// getSlot chooses between the request's own proxy and another one, and gets a slot on it.
func (f *failover) getSlot(ctx context.Context, r slots.Request) (a attempt, err error) {
	if len(f.tried) > 0 && !f.sameProxy {
		other := r
		other.Session = ""
		other.Exclude = slices.Clone(f.tried)
		other.Dropped = f.dropped
		a, err = f.acquire(ctx, other)

		a.detour = r.Session != ""
		if err == nil && a.Proxy.UID == f.dropped && f.repeats < maxRepeats {
			f.attempts--
			f.repeats++
		}
		f.dropped = ""
	}
	// If no other proxy is available, retry a rotating proxy: a new connection to it can get a new exit address.
	if len(f.tried) == 0 || f.sameProxy || errors.Is(err, slots.ErrNoOther) && (f.attempts == 0 || f.latest.Proxy.Rotating || f.refusedBy != "") {
		a, err = f.getPreferred(ctx, r)
		a.nextExit = f.tryExit
	}
	return a, err
}

// getPreferred gets a slot on f.preferred if that proxy can serve the request, and otherwise on any proxy.
func (f *failover) getPreferred(ctx context.Context, r slots.Request) (attempt, error) {
	if f.preferred != "" && (f.attempts == 0 || f.opaque) {
		a, err := f.acquire(ctx, r.On(f.preferred))
		if !errors.Is(err, slots.ErrNoOther) {
			return a, err
		}
	}

	return f.acquire(ctx, r)
}

func (f *failover) slotRequest() slots.Request {
	l := f.login

	return slots.Request{
		Token: l.token, Selection: l.selection, Session: l.session, Host: f.target.host, Tunnel: f.opaque, Client: f.peer,
		Run: f.crawl.idOrEmpty(), Plain: !f.opaque && !f.target.secure,
	}
}

// markTried excludes the attempt's proxy from further attempts, although f.next may still reuse a rotating proxy.
// The parameter cause is the reason to give the client if the session moves to another proxy.
func (f *failover) markTried(a attempt, cause string) {
	f.tried, f.cause = append(f.tried, a.Proxy.UID), cause
}

// route returns the upstream route through the attempt's proxy, with the placeholders in the proxy's
// credentials filled in.
func (f *failover) route(a attempt) upstream.Route {
	r := upstream.Route{Endpoint: a.Endpoint}
	if !a.Proxy.Rotating {
		return r
	}

	id := attributes.RandomSessionID()
	if exit := a.Exit; f.login.session != "" {
		if a.nextExit {
			exit++
		}
		id = reservation.SessionID(a.ID, a.Client, f.login.session, exit)
		r.Session = a.Client + " " + f.login.session + " " + id
	}
	values := f.login.selection.Values(a.Proxy.Attributes, id, r.Username, r.Password)
	r.Username = attributes.FillPlaceholders(r.Username, values)
	r.Password = attributes.FillPlaceholders(r.Password, values)
	return r
}

// appendOrigin appends the Fairlead-* response headers that identify the attempt's proxy and lease.
func (f *failover) appendOrigin(b []byte, a attempt) []byte {
	b = append(http1.AppendField(b, headerProxy, a.Proxy.Name), headerLease+": "...)
	b = append(append(append(append(b, a.ID...), reservation.HandleSeparator...), f.target.host...), "\r\n"...)
	if f.moved != "" {
		b = http1.AppendField(b, headerMoved, f.moved)
	}

	if a.Proxy.Rotating && f.login.session != "" && !slices.Contains(attributes.PlaceholderNames(a.Endpoint.Username, a.Endpoint.Password), attributes.SessionPlaceholder) {
		b = http1.AppendField(b, headerWarning, "the login of this rotating proxy has no {session} placeholder, so each new connection has another address")
	}
	return b
}
