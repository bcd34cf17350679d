package main

import (
	"fmt"
	"sync"
	"time"
)

// verdict classifies a violation.
type verdict string

const (
	leaseLost       verdict = "leases lost"
	sessionLost     verdict = "sessions lost"
	cooldownLost    verdict = "cooldowns lost"
	grantedTwice    verdict = "granted twice"
	notLinearizable verdict = "not linearizable"
	otherViolation  verdict = "broken" // any other invariant
)

// violation describes a violated invariant.
type violation struct {
	verdict verdict
	what    string
}

func (v *violation) Error() string { return string(v.verdict) + ": " + v.what }

func violated(v verdict, format string, args ...any) *violation {
	return &violation{v, fmt.Sprintf(format, args...)}
}

// never is the time of an event that has not happened. It is later than any other time.
const never = time.Duration(1<<63 - 1)

// span is the interval from sending a request to receiving its response; the request took effect somewhere within
// it. Until a response arrives, `got` is `never`.
type span struct{ sent, got time.Duration }

// before reports whether s ended before o began.
func (s span) before(o span) bool { return s.got < o.sent }

// pair is the proxy and target that a cooldown applies to.
type pair struct{ proxy, target string }

func (p pair) String() string { return fmt.Sprintf("%s for target %q", p.proxy, p.target) }

// grant is a lease as seen by its client. Its fields change only while ledger.mu is held.
type grant struct {
	span

	id, client       string
	pair             pair
	exclusive, trial bool
	// until is the expiry by the client's clock, which is never later than the real expiry.
	until time.Duration
	// released is when the client started to release the lease, or the constant never.
	released time.Duration
}

// alive returns the interval in which the lease certainly existed.
func (g *grant) alive() (from, to time.Duration) { return g.got, min(g.until, g.released) }

func (g *grant) String() string {
	from, to := g.alive()
	kind := ""
	if g.exclusive {
		kind += " exclusive"
	}
	if g.trial {
		kind += " trial"
	}
	return fmt.Sprintf("%s of %s: %s%s, requested at %s, alive from %s to %s", g.id, g.client, g.pair, kind,
		seconds(g.sent), seconds(from), seconds(to))
}

func seconds(d time.Duration) string {
	if d == never {
		return "the end"
	}
	return fmt.Sprintf("%.3f s", d.Seconds())
}

// cooldown is a request that starts or extends a cooldown.
type cooldown struct {
	span

	pair pair
	// duration is the minimum length of the cooldown, counted from when the request was sent.
	duration time.Duration
	// ban is true for a "banned" report. After such a cooldown, the API grants a single trial lease to test the
	// proxy.
	ban bool
	// leased is when the client requested the lease that this report is about. It matters because the API ignores
	// a ban report if the lease was granted before the pair's latest ban began.
	leased time.Duration
}

func (r *cooldown) String() string {
	kind := "cooldown"
	if r.ban {
		kind = "ban"
	}
	return fmt.Sprintf("%s of %s, sent at %s, answered at %s, for %s", kind, r.pair, seconds(r.sent), seconds(r.got), r.duration)
}

// clearance is a request that may end a pair's cooldowns: an operator's request to delete them, or an "ok" report
// on a trial lease.
type clearance struct {
	span

	pair pair
}

// ledger combines the observations of all clients. It is safe for concurrent use.
type ledger struct {
	now func() time.Duration

	mu         sync.Mutex
	grants     []*grant
	cooldowns  []*cooldown
	clearances []*clearance
}

func newLedger(now func() time.Duration) *ledger { return &ledger{now: now} }

func (l *ledger) addGrant(g *grant) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.grants = append(l.grants, g)
}

// extend records that a lease lasts at least until the given time.
func (l *ledger) extend(g *grant, until time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	g.until = max(g.until, until)
}

// release records that a lease is about to be released.
func (l *ledger) release(g *grant) {
	l.mu.Lock()
	defer l.mu.Unlock()
	g.released = min(g.released, l.now())
}

// addCooldown records a cooldown request before it is sent. Its outcome counts as unknown until the caller passes
// the response to l.answered.
func (l *ledger) addCooldown(r cooldown) *cooldown {
	l.mu.Lock()
	defer l.mu.Unlock()
	r.span = span{l.now(), never}
	l.cooldowns = append(l.cooldowns, &r)
	return &r
}

func (l *ledger) addClearance(p pair) *clearance {
	l.mu.Lock()
	defer l.mu.Unlock()
	added := &clearance{span{l.now(), never}, p}
	l.clearances = append(l.clearances, added)
	return added
}

// answered records the response time of a cooldown or a clearance.
func (l *ledger) answered(s *span, r reply) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s.got = r.got
}

// hadCooldown reports whether a cooldown was ever requested for a pair.
func (l *ledger) hadCooldown(p pair) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.cooldowns {
		if r.pair == p {
			return true
		}
	}
	return false
}

// check verifies the capacity and cooldown invariants, and then prunes old leases.
func (l *ledger) check(capacity map[string]int) *violation {
	l.mu.Lock()
	defer l.mu.Unlock()
	if v := checkCapacity(l.grants, capacity); v != nil {
		return v
	}
	if v := checkCooldowns(l.grants, l.cooldowns, l.clearances); v != nil {
		return v
	}
	l.prune(l.now() - time.Minute)
	return nil
}

// prune drops the leases that had ended by the given time. The caller must choose a time so early that every
// request sent before it has finished or timed out.
func (l *ledger) prune(at time.Duration) {
	kept := l.grants[:0]
	for _, g := range l.grants {
		if _, to := g.alive(); to > at {
			kept = append(kept, g)
		}
	}
	clear(l.grants[len(kept):])
	l.grants = kept
}
