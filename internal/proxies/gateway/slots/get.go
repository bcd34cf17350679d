package slots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/attributes"
	"example.com/fairlead/internal/proxies/pacing/shares"
	"example.com/fairlead/internal/proxies/reservation"
)

const (
	// firstPoll is how long a request waits for one of the gateway's own slots to become free before it queues at
	// the API. After that, the request checks again every retryPause. A slot is a proxy lease, used for one request
	// or tunnel at a time.
	firstPoll = 50 * time.Millisecond
	// slowOrder is how long a request waits for the API to grant a slot on the next proxy in round-robin order.
	// After that, the request accepts a slot on any suitable proxy.
	slowOrder = 500 * time.Millisecond
)

// Selection is a prepared selector.
type Selection struct {
	attributes.Terms

	selector attributes.Selector
	key      string
	// pools holds a selection for each of Terms.Pools.
	pools []*Selection
}

// NewSelection prepares terms, which must not change afterwards.
func NewSelection(terms attributes.Terms) *Selection {
	s := &Selection{Terms: terms, selector: terms.Selector()}
	if len(s.selector) > 0 {
		s.key = fmt.Sprintf("%q", s.selector) // fmt sorts the keys
	}
	for _, pool := range terms.ByPool() {
		s.pools = append(s.pools, NewSelection(pool))
	}
	if len(s.pools) > 0 {
		// Without this, a>b would have the key of a|b.
		s.key += ">"
	}
	return s
}

// Key is equal for selections of the same proxies.
func (s *Selection) Key() string { return s.key }

// Request describes the slot to get.
type Request struct {
	Token     string
	Selection *Selection
	Session   string
	// Run identifies a run of `fairlead connect`, or is empty.
	Run string
	// Host is the normalized target.
	Host string
	// Exclude lists the UIDs of proxies that were tried. It cannot be combined with Session.
	Exclude []string
	// Dropped is the UID of an excluded proxy that has merely dropped a connection. It is used again if all others are full.
	Dropped string
	// Waited is how long the earlier attempts waited for their slots. A retry does not lose its place in a queue.
	Waited time.Duration
	// MaxWait, if set, replaces Options.TurnWait for a client that does not wait that long.
	MaxWait time.Duration
	// Hurry makes Get fail instead of waiting for capacity. The error is ErrNoOther, or the API's refusal if the
	// broker requested a new slot from the API.
	Hurry bool
	// Tunnel means that the slot is for an opaque tunnel, which may carry many requests.
	Tunnel bool
	// Plain means that the request is not encrypted, so a proxy can add headers to it. It never gets a proxy that is
	// known to reveal its client's address.
	Plain bool
	// Saturated is how long vendors have refused the earlier attempts for lack of capacity.
	Saturated time.Duration
	// Brief makes Get fail with ErrNoOther if the proxies that the request may use stay full for a second.
	Brief bool
	// Impatient implies Brief, and makes Get fail with ErrNoOther instead of waiting at a site with a limit per proxy.
	Impatient bool
	// EarlyTrial asks for a trial of a banned proxy before its cooldown has ended.
	EarlyTrial bool
	// Client, if set, is polled for a disconnect while the request waits.
	Client interface{ Gone() bool }

	// only restricts the request to the proxy with this UID.
	only string
}

// Use is one use of a slot.
type Use struct {
	*Slot
	// Moved is the reason that the session was moved to another proxy, or empty if it was not.
	Moved string
	// Bans are the ban rules of the target.
	Bans []reservation.BanRule
	// Exit identifies the session's exit address on a rotating proxy. In an outage, it can differ from the slot's.
	Exit int
	// PerProxy is true if the target has a limit per proxy that one tunnel can reach, and whose turns are frequent.
	PerProxy bool
}

type waiter struct {
	Request
	account *account
	// tunnel is set for a further request in the tunnel that has this slot. It waits only for a turn, and is not among
	// Broker.waiters.
	tunnel     *Slot
	cancelTurn context.CancelFunc
	// pool is the part of Selection that the request may use now (see Broker.choosePool). skipBusy is for its orders.
	pool     *Selection
	skipBusy int
	// waitingSince is zero until the request has to wait.
	waitingSince time.Time
	// An order is a call to the API that requests a new slot. `order` is the state of this request's order, and
	// orderedAt is when it was sent.
	order     orderState
	orderedAt time.Time
	// polled is true once the request has waited for firstPoll.
	polled bool
	// refused is the error of the last order. pausedUntil is the earliest time for the next order.
	refused              *Refusal
	pausedUntil          time.Time
	evictAfter, rotateAt time.Time
	// throttle is set once the request has waited for a turn at its site. exceeded names the limit that it
	// waits for now, if any.
	throttle *throttle
	exceeded string
	// lastResort lets the request use the proxies that recently failed.
	lastResort bool
	// fastest is the lowest slowness among the proxies that the latest pick saw, or 0. halfWait is half of Options.Wait.
	fastest  float64
	halfWait time.Duration
	// full is true while the request waits only because the proxies are at capacity.
	full bool

	// done is closed once the result (w.use or w.err) is set. It is nil until the request has to wait.
	done     chan struct{}
	finished bool
	use      Use
	err      error
}

// Get returns a slot for the caller's exclusive use, which ends with Put. The error is a *Refusal,
// ErrNoOther or context.Canceled.
func (b *Broker) Get(ctx context.Context, r Request) (Use, error) {
	b.mu.Lock()
	a, err := b.login(ctx, r.Token)
	if err != nil {
		b.mu.Unlock()
		return Use{}, err
	}
	w, now := b.unusedWaiter, b.clock.Now()

	r = b.narrow(a, r)
	if r.Impatient {
		r.Brief = true
		r.Hurry = r.Hurry || b.limitsEachProxy(r.Host, now)
	}
	if r.Dropped != "" && b.fleet.allFull(&waiter{Request: r}, now) {
		r.only = r.Dropped
		r.Exclude = nil
	}
	if w == nil {
		w = new(waiter)
	}
	*w = waiter{Request: r, account: a, halfWait: b.options.Wait / 2}
	a.used, b.unusedWaiter = now, nil
	b.advance(w, now)
	if w.finished {
		defer b.mu.Unlock()
		if w.order == notOrdered && w.throttle == nil {
			b.unusedWaiter = w
		}
		return w.use, w.err
	}
	w.done = make(chan struct{})
	w.waitingSince = now
	b.waiters = append(b.waiters, w)
	b.mu.Unlock()
	b.await(ctx, w, b.options.Wait)
	return w.use, w.err
}

// narrow returns r with the selection that its next attempt may use. It requires b.mu.
func (b *Broker) narrow(a *account, r Request) Request {
	if len(r.Selection.pools) > 0 {
		r.Selection = b.fleet.remainingPools(a, r)
	}

	r.Selection = a.confine(r.Selection)

	return r
}

// Rules returns the rules of a normalized host. They are known once Login or Get has succeeded.
func (b *Broker) Rules(host string) reservation.Rules {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.fleet.rulesOf(host)
}

// await waits for w's result. After the given limit, it continues only while w can still be served.
func (b *Broker) await(ctx context.Context, w *waiter, limit time.Duration) {
	left := cmp.Or(w.MaxWait, b.options.TurnWait) - w.Waited
	deadline := time.Now().Add(left)

	if w.MaxWait > 0 && w.MaxWait < b.options.TurnWait {
		limit = min(limit, max(left, slowOrder))
	}

	b.options.Waiting.Add(1)
	defer b.options.Waiting.Add(-1)
	poll, timeout := time.NewTimer(firstPoll), time.NewTimer(limit)
	defer poll.Stop()
	defer timeout.Stop()
	for first, expired := true, false; ; first = false {
		select {
		case <-w.done:
			return
		case <-ctx.Done():
		case <-poll.C:
		case <-timeout.C:
			expired = true
		}
		gone := ctx.Err() != nil || !first && w.Client != nil && w.Client.Gone()
		b.mu.Lock()
		w.polled, w.account.used = true, b.clock.Now()
		switch {
		case w.finished:
		case gone:
			b.deliver(w, nil, context.Canceled)
		case w.Brief && w.full && w.waited(b.clock.Now()) > time.Second:
			b.deliver(w, nil, ErrNoOther)
		case expired && !b.mayBeServed(w, time.Until(deadline)):
			b.deliver(w, nil, b.timedOut(w))
		default:
			b.rotateFor(w, b.clock.Now())
			b.advance(w, b.clock.Now())
		}
		b.mu.Unlock()
		poll.Reset(retryPause)
	}
}

// mayBeServed reports whether w waits for something that can be expected within the given time.
func (b *Broker) mayBeServed(w *waiter, within time.Duration) bool {
	r := b.timedOut(w)

	switch {
	case r.RetryAfter >= within:
		return false
	case b.link.down:
		return len(w.heldProxies()) > 0 && (w.full || r.Code == codeBudget)
	}

	// An order is in flight most of the time.
	inFlight := r == errUnavailable && w.order == ordered
	passes := r.Cause == reservation.CauseAtCapacity || r.Cause == reservation.CauseCooldown || r.Cause == reservation.CauseStarting

	return inFlight || passes || r.Code == codeBudget || r.Code == codeQuota
}

func (b *Broker) timedOut(w *waiter) *Refusal {
	switch now := b.clock.Now(); {
	case b.link.down && w.tunnel == nil:
		return b.offlineRefusal(w, now)
	case w.refused != nil && w.refused != errUnavailable:
		return w.refused
	case w.exceeded != "":
		return budgetExceeded(w.Host, w.exceeded)
	case w.refused != nil || w.order == ordered || b.link.doubtful(now):
		return errUnavailable
	}
	return errBusy
}

// deliver finishes w with a slot or an error.
func (b *Broker) deliver(w *waiter, s *Slot, err error) {
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		err = b.fleet.explainLeak(w, refusal)

		// The request's next call, for any proxy, gets a refusal that does not concern this one.
		if w.Impatient && w.Hurry {
			err = ErrNoOther
		}
	}

	w.finished, w.err = true, err
	if s != nil {
		b.beginUse(w, s)
	}
	if w.done == nil {
		return
	}
	if i := slices.Index(b.waiters, w); i == 0 {
		b.waiters[0], b.waiters = nil, b.waiters[1:]
	} else if i > 0 {
		b.waiters = slices.Delete(b.waiters, i, i+1)
	}
	close(w.done)
}

func (b *Broker) beginUse(w *waiter, s *Slot) {
	rules, now := b.fleet.rulesOf(w.Host), b.clock.Now()
	w.use = Use{Slot: s, Bans: rules.Bans, Exit: s.Exit}
	if w.Session != "" {
		b.sessions.describe(w, s)
	}

	if rules.Budgeted {
		g := b.gateOf(w.Host, now)
		s.site = g.balance.Site
		w.use.PerProxy = s.site.Limit.PerProxy >= shares.MinLocalRate && s.site.Limit.PerProxy < busyTunnelRate
		s.site.Begin(s.fromShare, now)
		if s.fromShare {
			g.spend(w, s.proxy, now)
		}
	}
	s.proxy.useCapacity(now)
	s.proxy.begin(s, w.Tunnel, now)
	s.busy = true
	s.run = w.Run
	b.runServed.Set(w.Run, now)
	s.uses++
}

// advance serves w from an idle slot, or takes the next step toward a slot.
func (b *Broker) advance(w *waiter, now time.Time) {
	if w.finished || !w.acceptsAnySlot(now) {
		return
	}
	if w.tunnel != nil {
		b.advanceTunnel(w, now)
		return
	}
	w.lastResort, w.exceeded = false, ""
	w.full = false

	if b.link.down {
		b.prepareOffline(w, now)
	}
	b.choosePool(w, now)
	g := b.gateOf(w.Host, now)
	if w.finished || g.limited && !b.checkLimits(w, &g, now) {
		return
	}
	mayOrder := w.mayOrder(now) && !b.link.down
	// An account at its quota can get a lease in place of an idle one.
	canLease := mayOrder && !b.link.doubtful(now) && (!w.account.atQuota() || w.account.idleSlot() != nil)
	switch c := b.pick(w, &g, canLease, now); {
	case c.slot != nil:
		c.slot.leaveIdle()
		b.deliver(w, c.slot, nil)
	case c.proxy != nil:
		w.account.freeCapacity(c.proxy, now)
		b.order(w, c.proxy, false, true)
	case c.due.IsZero():
		b.awaitCapacity(w, c, mayOrder, now)
	case c.busy:
		b.throttleUntil(w, &g, c.due, now)
		b.handleNoSlot(w, true, mayOrder, now)
	default:
		w.exceeded = shares.LimitPerProxy
		b.awaitLimits(w, &g, c.due, now)
	}
}

// awaitCapacity handles a request for which pick has found neither a proxy nor a turn to wait for.
func (b *Broker) awaitCapacity(w *waiter, c choice, mayOrder bool, now time.Time) {
	usable := c.busy || c.saturated
	w.full = usable && w.Session == "" && !w.account.atQuota()

	// The API knows nothing of a capacity that a vendor has shown.
	onlySaturated := c.saturated && !c.busy
	b.handleNoSlot(w, usable, mayOrder && !onlySaturated && !b.mustYield(w, now), now)
}

// handleNoSlot handles a request for which the broker sees neither an idle slot nor free capacity. usable is
// true if some proxy suits the request, apart from its capacity.
func (b *Broker) handleNoSlot(w *waiter, usable, mayOrder bool, now time.Time) {
	if w.order == notOrdered && (w.Hurry && usable || b.fleet.isOutOfProxies(w)) {
		b.deliver(w, nil, ErrNoOther)
		return
	}
	if b.evictFor(w, now) {
		b.advance(w, now)
		return
	}
	// If usable proxies are merely busy, wait for firstPoll before ordering: one of the gateway's own slots
	// often becomes free before the API could respond.
	if expects := usable || w.refused != nil; mayOrder && (w.polled || w.refused != nil || !usable) {
		w.account.freeCapacity(nil, now)
		b.order(w, nil, expects && len(w.Exclude) == 0, true)
	}
}

// acceptsAnySlot reports whether w accepts any suitable slot. While w expects a prompt response to its order, it
// waits up to slowOrder for the ordered slot, because taking another would skip a proxy in the round-robin rotation.
func (w *waiter) acceptsAnySlot(now time.Time) bool {
	return w.order != ordered || now.Sub(w.orderedAt) > slowOrder
}

func (w *waiter) waited(now time.Time) time.Duration {
	if w.waitingSince.IsZero() {
		return 0
	}
	return now.Sub(w.waitingSince)
}

func (w *waiter) mayOrder(now time.Time) bool {
	return w.order == notOrdered && !now.Before(w.pausedUntil)
}

// needsCapacity reports whether releasing a slot could help w's next order succeed. That is the case if w has no
// order in flight, and its last order, if any, was refused only for lack of quota or of an available proxy.
func (w *waiter) needsCapacity() bool {
	return w.order == notOrdered && (w.refused == nil || w.refused.Code == codeQuota || w.refused.Code == codeNoMatch)
}

func (w *waiter) bindingKey() bindingKey {
	return bindingKey{w.account, w.Selection.key, w.Session, w.Host}
}
