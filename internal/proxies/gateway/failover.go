package gateway

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/retry"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/gateway/upstream"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/reservation"
	"example.com/fairlead/internal/proxies/traffic"
)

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
	// preferred is true if the proxy is the one that the step prefers.
	preferred bool
	// exit is the session ID that a request without a session sends to a rotating proxy. If it is empty, any will do.
	exit string
	// cause is the reason to give the client if its session moves to the attempt's address.
	cause string
	// waited is how long it took to get the slot.
	waited time.Duration
}

// failover gets one proxy after another for a request, as package retry directs.
type failover struct {
	*peer
	target target
	// facts and attempts are all that retry.Next knows of the request.
	facts    retry.Request
	attempts retry.Attempts
	// sections and held describe the request to the pacer and to pacing.HoldMemory. They are zero for a tunnel.
	sections pacing.Sections
	held     pacing.ClientRequest
	// testsWait is true if the first attempt is sent during a wait that the site has asked for.
	testsWait bool
	// hung is true if the request was overdue when it ended, and no other proxy could be given it.
	hung bool
	// site is nil until lockSite.
	site *siteRecord
	// retryAfter is the time until the site's next turn, if the request could not wait for that.
	retryAfter time.Duration
	// signedInAt is the address of the client's sign-in, if the request prefers it.
	signedInAt exitAddress
	// rejections has the proxies whose login was fetched again for this request, by UID.
	rejections map[string]loginRejection
	// cooldowns are reported only if another address is served the request.
	cooldowns []cooldown
	// moved is the reason that the session was moved to another proxy, for the Fairlead-Session-Moved header.
	moved string
	// waited is how long all attempts waited for their slots, or the request's age once it has been refused.
	waited time.Duration
	// saturated is the request's age when a vendor last had no capacity for it.
	saturated time.Duration
	// waitedInVain is how long the request last waited for a slot without getting one.
	waitedInVain time.Duration
	// latest and err are the attempt and the failure that the gateway's own error response names.
	latest attempt
	err    error
}

// next gets a slot for another attempt. The caller must return the slot with Broker.Put. If noWait is true,
// next fails with slots.ErrNoOther instead of waiting for a busy proxy.
func (f *failover) next(ctx context.Context, where *retry.Where, noWait bool) (attempt, error) {
	r := f.slotRequest()
	r.Hurry = noWait
	r.Waited = f.waited
	r.Saturated = f.saturated

	started := time.Now()
	f.facts.Arrived = cmp.Or(f.facts.Arrived, started)

	a, err := f.getSlot(ctx, r, where)
	a.cause = where.Cause

	// The session may be bound to a pool that has reached its limit, while another pool can serve it.
	if refusal, ok := errors.AsType[*slots.Refusal](err); ok && refusal.Code == slots.CodeByteLimit && r.Session != "" {
		r.Session = ""
		r.Exclude, _ = f.attempts.Excluded(&f.facts)
		a, err = f.acquire(ctx, r)
		a.detour = true
		a.cause = slots.CodeByteLimit
	}

	a.waited = time.Since(started)
	if err != nil {
		f.waitedInVain = a.waited
		if errors.Is(err, context.Canceled) && ctx.Err() == nil {
			f.countRefusal(traffic.Refused{Status: statusClientGone, Reason: "client_gone"}, f)
		}
		return a, err
	}

	a.preferred = a.Proxy.UID == where.Prefer
	f.crawl.used(a)
	f.waited += a.waited
	f.moved = cmp.Or(a.Moved, f.moved)
	f.latest = a

	return a, nil
}

// getSlot gets a slot on the first of these that can serve the request: a proxy that is not excluded, the preferred one,
// and the session's own or any.
func (f *failover) getSlot(ctx context.Context, r slots.Request, where *retry.Where) (attempt, error) {
	if len(where.Exclude) > 0 {
		other := r
		other.Session = ""
		other.Exclude = where.Exclude
		other.Dropped = where.Dropped
		other.Brief = where.Brief

		a, err := f.acquire(ctx, other)
		a.detour = r.Session != ""

		if !errors.Is(err, slots.ErrNoOther) || !where.OrExcluded {
			return a, err
		}
	}

	if where.Prefer != "" {
		preferred := r.On(where.Prefer)
		preferred.Impatient = where.Prefer == f.signedInAt.proxy

		if a, err := f.acquire(ctx, preferred); !errors.Is(err, slots.ErrNoOther) {
			return a, err
		}

		f.forgetSignIn()
	}

	a, err := f.acquire(ctx, r)
	a.nextExit = where.NextExit

	return a, err
}

func (f *failover) slotRequest() slots.Request {
	l := f.login

	return slots.Request{
		Token: l.token, Selection: l.selection, Session: l.session, Host: f.target.host, Tunnel: f.facts.Opaque, Client: f.peer,
		Run: f.crawl.idOrEmpty(), Plain: !f.facts.Opaque && !f.target.secure,
	}
}

// route returns the upstream route through the attempt's proxy, with the placeholders in the proxy's
// credentials filled in.
func (f *failover) route(a attempt) upstream.Route {
	r := upstream.Route{Endpoint: a.Endpoint}
	if !a.Proxy.Rotating {
		return r
	}

	id := a.exit
	if exit := a.Exit; f.login.session != "" {
		if a.nextExit {
			exit++
		}
		id = reservation.SessionID(a.ID, a.Client, f.login.session, exit)
	}

	if id == "" {
		id = attributes.RandomSessionID()
	} else {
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
