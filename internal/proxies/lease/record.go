package lease

import (
	"cmp"
	"container/list"
	"slices"
	"strings"
	"time"
)

const (
	// reportableFor is how long a lease still accepts reports after it has ended, unless it was released. A
	// client that is rate limited or timing out often reports only after its lease has expired.
	reportableFor = 10 * time.Minute
	// maxTargets limits the number of targets for which one lease may report a ban or rate limit.
	maxTargets = 64
	// gatewayKey precedes a gateway's ID in the journaled idempotency key of its lease, which has no key of its own. An
	// older release could not read another field, and no real key contains this byte.
	gatewayKey = "\x00"
)

// record is the internal state of an active or recently ended lease. Lease is its public view.
type record struct {
	id        string
	client    string
	target    string
	session   string
	exclusive bool
	trial     bool
	// reservation is true if a gateway holds the lease (see Request.Reservation). The exit field identifies the
	// session's exit address on a rotating proxy (see Lease.Exit). Neither field is journaled.
	reservation bool
	exit        int
	// gateway is Request.Gateway.
	gateway string
	// proxy is the proxy as it was at the time of the grant.
	proxy     *proxySnapshot
	ttl       time.Duration
	granted   instant
	grantedAt time.Time
	expires   instant
	// ended is the reason the lease ended, or nil while it is active. Once the lease has ended, the element field
	// holds its entry in its client's list of ended leases.
	ended   error
	element *list.Element
	// reported lists the targets for which the lease reported a ban or rate limit.
	reported []string
	// key is the request's idempotency key, if any.
	key string
	// site counts the lease while it is active, if its target has limits.
	site *site
	// undo holds the state that Engine.Undo restores. It is not journaled.
	undo undoState
	// alarm fires at expiry, and again when the ended record is to be deleted.
	alarm alarm
}

// undoState is the state that a grant overwrote.
type undoState struct {
	// bound is the session's previous proxy, or nil if the session was new.
	bound *proxySnapshot
	// usage is where the grant counts against the target's limit per proxy, if it has one.
	usage *usage
}

func (r *record) older(o *record) int {
	return cmp.Or(cmp.Compare(r.granted, o.granted), cmp.Compare(r.id, o.id))
}

func (e *Engine) leaseView(r *record) Lease {
	return r.lease(r.ttl, e.wallTime(r.expires), r.reservation)
}

// lease returns the public view of r. The caller passes in the fields that a renewal changes, so that this
// method can be called without the lock.
func (r *record) lease(ttl time.Duration, expiresAt time.Time, reservation bool) Lease {
	return Lease{
		ID: r.id, Client: r.client, Target: r.target, Session: sessionName(r.session), Exit: r.exit, Exclusive: r.exclusive, Trial: r.trial,
		Proxy: r.proxy.Candidate, TTL: ttl, GrantedAt: r.grantedAt, ExpiresAt: expiresAt, Reservation: reservation || r.gateway != "",
	}
}

// createLease creates a lease on p, which must have capacity for it.
func (e *Engine) createLease(p *proxy, req *Request, now instant) *record {
	r := &record{
		id: e.NewID(), client: req.Client, target: req.Target, session: e.bindingName(req.Client, req.Session, req.Target, p), exclusive: req.Exclusive,
		proxy: p.currentSnapshot(), ttl: req.TTL, granted: now, grantedAt: e.Clock.Now(), expires: now + req.TTL, key: req.Key, gateway: req.Gateway,
	}
	r.alarm.handler = r
	e.updateProxy(p, func() {
		p.leases[r] = struct{}{}
		e.fleet.takeTurn(p)
		p.exclusive = r.exclusive
		e.beginTrial(p, r)
	})
	if req.Reservation {
		e.markReservation(r)
	}
	// Without a target, the lease counts against no site's limits after a restart either.
	if req.FromShare && !r.trial && r.session == "" {
		r.target = ""
	}
	e.leases[r.id] = r
	e.active++
	c := e.client(r.client)
	c.active++
	c.countGrant(now)
	e.schedule(&r.alarm, r.expires)
	e.stageChange(r.change())
	return r
}

// fire expires an active lease, or deletes the record of an ended one.
func (r *record) fire(e *Engine, now instant) {
	if r.ended != nil {
		e.deleteRecord(r)
		return
	}
	p := e.fleet.proxies[r.proxy.UID]
	e.endLease(r, ErrExpired, r.expires)
	if p != nil {
		e.serveWaiters(p, now)
	}
}

// endLease ends r but retains the record for reportableFor, so that its client can learn the reason and still
// send reports. The caller must pass the proxy to Engine.serveWaiters, so that a waiting request gets the freed
// slot.
func (e *Engine) endLease(r *record, why error, now instant) {
	e.deactivate(r, now)
	r.ended = why
	e.schedule(&r.alarm, now+reportableFor)
	e.stageChange(r.change())
	c := e.client(r.client)
	for r.element = c.ended.PushBack(r); c.ended.Len() > maxEnded; {
		oldest, _ := c.ended.Front().Value.(*record)
		e.deleteRecord(oldest)
	}
}

// deactivate removes the active lease r from every count.
func (e *Engine) deactivate(r *record, now instant) {
	e.active--
	e.client(r.client).active--
	if p := e.fleet.proxies[r.proxy.UID]; p != nil {
		e.updateProxy(p, func() {
			delete(p.leases, r)
			if r.exclusive {
				p.exclusive = false
			}
			e.endTrial(p, r)
		})
		if r.reservation {
			e.unmarkReservation(p)
		}
		e.noticeIfDrained(p)
	}
	r.leaveSite(now)
	e.sessionLeaseEnded(r, now)
	e.keyLeaseEnded(r, now)
}

func (e *Engine) deleteRecord(r *record) {
	e.unschedule(&r.alarm)
	if r.element != nil {
		e.client(r.client).ended.Remove(r.element)
	}
	delete(e.leases, r.id)
	e.stageChange(Change{Kind: kindLease, Key: r.id})
}

var endReasons = []error{nil, ErrExpired, ErrProxyGone, ErrUnknown}

func (r *record) change() Change {
	return Change{Kind: kindLease, Key: r.id, Value: r.append(newValue())}
}

func (r *record) append(b []byte) []byte {
	b = appendText(b, r.client)
	b = appendText(b, r.target)
	b = appendText(b, r.session)
	if r.gateway != "" && r.key == "" {
		b = appendText(b, gatewayKey+r.gateway)
	} else {
		b = appendText(b, r.key)
	}
	b = appendFlag(appendFlag(b, r.exclusive), r.trial)
	b = appendNumber(appendNumber(b, int64(r.ttl)), int64(r.granted))
	b = appendNumber(appendNumber(b, r.grantedAt.UnixMilli()), int64(r.expires))
	b = appendNumber(appendNumber(b, int64(slices.Index(endReasons, r.ended))), int64(r.alarm.at))
	b = appendTexts(b, r.reported)
	return append(b, r.proxy.encoded...)
}

func readRecord(id string, d *decoder) *record {
	r := &record{id: id, client: d.text(), target: d.text(), session: d.text(), key: d.text(), exclusive: d.flag(), trial: d.flag()}
	if gateway, ok := strings.CutPrefix(r.key, gatewayKey); ok && gateway != "" {
		r.key, r.gateway = "", gateway
	}
	r.ttl, r.granted = d.instant(), d.instant()
	r.grantedAt, r.expires = time.UnixMilli(d.number()), d.instant()
	if why := d.number(); why >= 0 && why < int64(len(endReasons)) {
		r.ended = endReasons[why]
	} else {
		d.fail()
	}
	r.alarm.at, r.alarm.handler = d.instant(), r
	r.reported = d.texts()
	r.proxy = readSnapshot(d)
	return r
}
