package slots

import (
	"context"
	"hash/maphash"
	"net/http"
	"slices"
	"time"

	"example.com/fairlead/internal/pkg/reservation"
	"example.com/fairlead/internal/pkg/team"
	"example.com/fairlead/internal/proxies/recent"
)

// A target is slowed down when it refuses severalAddresses in one run of refusals. Each served request takes one
// page off the run, so a run lasts only while the target refuses more pages than it serves.
//
// A 429 or a Retry-After says that the target limits its load. A bare 403 or 503 may only concern the page, and a
// rotating proxy may have many bad addresses. Those count once the run has severalPages. While the target is
// recovering from a slowdown, the limit is the likely cause, so each page counts as pageWeightAgain.
const (
	severalAddresses = 3
	severalPages     = 8
	pageWeightAgain  = 3
	// An address that the target has never served may have been banned all along. Its refusal counts only if the
	// target has served no address for quietFor, or has refused manyRefusals in a row.
	quietFor     = time.Second
	manyRefusals = 64
	// workedFor is how long a served request shows that a target works.
	workedFor = 10 * time.Minute
	// countFor is the longest period over which a target's served requests are counted.
	countFor = 2 * time.Minute
	// maxBadPages bounds the memory of pages that are refused while their target works.
	maxBadPages = 1 << 15
)

var pageSeed = maphash.MakeSeed()

// Outcome is how a target responded to one attempt.
type Outcome struct {
	// Path identifies the page. Status is 0 for a tunnel.
	Path   string
	Status int
	// RetryAfter is the delay that the target asked for, or 0. Banned means that a ban rule matches.
	RetryAfter time.Duration
	Banned     bool
	// Took is the time since the attempt began.
	Took time.Duration
}

// Verdict is what the broker concludes from an Outcome.
type Verdict struct {
	// Pace is the target's pace afterwards.
	Pace reservation.Pace
	// TooFast means that the address exceeded its rate, which the broker now observes. The proxy needs no cooldown.
	TooFast bool
	// perSecond is the rate that each address then gets.
	perSecond float64
}

// Refused reports whether o has one of the statuses with which targets shed load.
func (o Outcome) Refused() bool {
	return o.Status == http.StatusTooManyRequests || o.Status == http.StatusForbidden || o.Status == http.StatusServiceUnavailable
}

// explicit reports whether the target said that it limits its load.
func (o Outcome) explicit() bool { return o.Status == http.StatusTooManyRequests || o.RetryAfter > 0 }

// evidence holds what the gateway has seen of the targets, to pace the requests to them. It requires the broker's mutex.
type evidence struct {
	fleet     *fleet
	sites     recent.Map[siteKey, *site]
	badPages  recent.Map[pageKey, bool]
	addresses recent.Map[addressKey, address]
	// After learnedUntil, no site has a learned rate.
	learnedUntil time.Time
}

// siteKey has the scope of a slowdown: one host, through the proxies of one namespace.
type siteKey struct{ host, namespace string }

type pageKey struct {
	site *site
	page uint64
}

type addressKey struct {
	site  *site
	proxy *proxy
}

// site is what the gateway has recently seen of a target.
type site struct {
	// served counts the requests that were served since countedFrom. The latest was for lastPage.
	served                  int
	countedFrom, lastServed time.Time
	lastPage                uint64
	// addresses and pages list the current run of refusals. length is its number of pages, less the served requests.
	addresses   []string
	pages       []uint64
	length      int
	lastRefused time.Time
	// inARow counts all refusals since the latest served request.
	inARow      int
	hasBadPages bool
	typical     typical
	rate        rate
}

// Observe records a target's response on the slot s, and returns what follows from it. If the response may
// change the target's pace, Observe waits until the API has applied it.
func (b *Broker) Observe(ctx context.Context, r Request, s *Slot, o Outcome) Verdict {
	b.mu.Lock()
	verdict, observation := b.evidence.observe(r, s, o, b.clock.Now())
	b.mu.Unlock()
	if verdict.TooFast {
		b.options.Log.InfoContext(ctx, "an address exceeded its target's rate", "target", r.Host, "proxy", s.Proxy.Name, "perMinuteNow", int(60*verdict.perSecond))
	}
	if observation == nil {
		return verdict
	}
	err := report(ctx, b, s, "report a target's response", reservation.PathSync, reservation.Sync{Observation: observation})
	if err == nil && observation.SlowDown {
		b.options.Log.InfoContext(ctx, "slowing down for a target that refuses requests", "target", r.Host, "status", o.Status)
	}
	return verdict
}

func (e *evidence) observe(r Request, s *Slot, o Outcome, now time.Time) (Verdict, *reservation.Observation) {
	t, pace := e.siteOf(r.Host, s.proxy), e.fleet.paces[r.Host][team.NamespaceOf(s.Proxy.Name)].Pace
	if !o.Refused() && !o.Banned && o.Status < http.StatusInternalServerError {
		e.countServed(t, maphash.String(pageSeed, o.Path), now)
		a, _ := e.addresses.Get(addressKey{t, s.proxy})
		a.lastServed = now
		a.errors = 0
		if !now.Add(-o.Took).Before(a.noticedAt) {
			t.rate.countServed(&a, now)
		}
		e.addresses.Set(addressKey{t, s.proxy}, a)
	} else if o.Status >= http.StatusInternalServerError && !s.Proxy.Rotating {
		e.countError(t, r.Host, s.proxy, now)
	}
	if pace != reservation.Refusing && e.mayLearn(r.Host, s, o) && e.learn(t, s.proxy, o, now) && o.RetryAfter <= maxPause {
		return Verdict{Pace: pace, TooFast: true, perSecond: t.rate.perSecond(now)}, nil
	}
	slowDown := o.Refused() && pace != reservation.Refusing && e.mustSlowDown(t, r, s, o, pace, now)
	if !slowDown && pace != reservation.Refusing {
		return Verdict{Pace: pace}, nil
	}
	t.endRun()
	return Verdict{Pace: reservation.Refusing}, &reservation.Observation{
		ID: s.ID, Target: r.Host, Refused: o.Refused(), RetryAfterSeconds: seconds(o.RetryAfter),
		SlowDown: slowDown, Served: t.served, ServedSeconds: min(now.Sub(t.countedFrom), workedFor).Seconds(),
		Forbidden: o.Status == http.StatusForbidden && !o.Banned,
	}
}

// countError avoids a proxy that keeps getting server errors while the site serves others. Such errors may be the proxy's
// own, and it would attract requests, because it is never busy for long.
func (e *evidence) countError(t *site, host string, p *proxy, now time.Time) {
	a, _ := e.addresses.Get(addressKey{t, p})
	if a.errors == 0 {
		a.firstError = now
	}
	a.errors++
	e.addresses.Set(addressKey{t, p}, a)
	if a.errors >= maxStrikes && t.lastServed.After(a.firstError) {
		e.fleet.avoid(p, host, now.Add(suspectFor))
	}
}

// mayLearn reports whether o can be the answer to the rate of one address.
func (e *evidence) mayLearn(host string, s *Slot, o Outcome) bool {
	if !o.explicit() || o.Banned || s.Proxy.Rotating {
		return false
	}
	rules := e.fleet.rulesOf(host)
	return !rules.NoSlowDown && (!rules.PauseSite || o.RetryAfter == 0)
}

func (e *evidence) siteOf(host string, p *proxy) *site {
	key := siteKey{host, team.NamespaceOf(p.Name)}
	t, known := e.sites.Get(key)
	if !known {
		t = &site{}
		e.sites.Set(key, t)
	}
	return t
}

// countServed shortens the run of refusals. If that ends it, the target works, so the run's pages are refused for their
// own sake, unless a retry is served. A crawler that retries such pages must not cause a slowdown.
func (e *evidence) countServed(t *site, page uint64, now time.Time) {
	if t.hasBadPages && e.isBad(t, page) {
		e.badPages.Set(pageKey{t, page}, false)
	}
	t.pages = slices.DeleteFunc(t.pages, func(refused uint64) bool { return refused == page })
	t.length--
	if t.length <= 0 {
		for _, refused := range t.pages {
			e.badPages.Set(pageKey{t, refused}, true)
			t.hasBadPages = true
		}
		t.endRun()
	}
	switch age := now.Sub(t.countedFrom); {
	case now.Sub(t.lastServed) > countFor:
		t.served, t.countedFrom = 0, now
	case age > countFor:
		t.served, t.countedFrom = t.served/2, now.Add(-age/2)
	}
	t.served++
	t.lastServed, t.lastPage, t.inARow = now, page, 0
}

func (t *site) endRun() { t.addresses, t.pages, t.length = nil, nil, 0 }

func (e *evidence) isBad(t *site, page uint64) bool {
	bad, _ := e.badPages.Get(pageKey{t, page})
	return bad
}

// mustSlowDown adds a refusal to the run, and reports whether the run shows that the target limits its load.
func (e *evidence) mustSlowDown(t *site, r Request, s *Slot, o Outcome, pace reservation.Pace, now time.Time) bool {
	rules := e.fleet.rulesOf(r.Host)
	if rules.PauseSite && o.RetryAfter > 0 {
		return true
	}
	t.inARow++
	if rules.NoSlowDown || e.provesNothing(t, r, s, o, now) {
		return false
	}
	t.addRefusal(s, maphash.String(pageSeed, o.Path), pace, now)
	worked := pace == reservation.Recovering || now.Sub(t.lastServed) < workedFor
	certain := o.explicit() && !s.Proxy.Rotating || t.length >= severalPages
	return (worked || o.RetryAfter > 0) && certain && e.hasSeveralAddresses(t, r, s)
}

// provesNothing reports whether a refusal is explained by its page or its address, or is for the next pool to resolve.
func (e *evidence) provesNothing(t *site, r Request, s *Slot, o Outcome, now time.Time) bool {
	return !o.explicit() && e.isBad(t, maphash.String(pageSeed, o.Path)) || e.mayBeOldBan(t, s, now) || e.fleet.canFallBack(r, s)
}

func (e *evidence) mayBeOldBan(t *site, s *Slot, now time.Time) bool {
	a, _ := e.addresses.Get(addressKey{t, s.proxy})
	return (a.lastServed.IsZero() || s.Proxy.Rotating) && now.Sub(t.lastServed) < quietFor && t.inARow < manyRefusals
}

func (t *site) addRefusal(s *Slot, page uint64, pace reservation.Pace, now time.Time) {
	if now.Sub(t.lastRefused) > countFor {
		t.endRun()
	}
	t.lastRefused = now
	if len(t.addresses) < severalAddresses && (s.Proxy.Rotating || !slices.Contains(t.addresses, s.Proxy.UID)) {
		t.addresses = append(t.addresses, s.Proxy.UID)
	}
	// The page that was served last is not forbidden in itself, so each refusal of it counts.
	if page == t.lastPage || !slices.Contains(t.pages, page) {
		t.pages = append(t.pages[max(0, len(t.pages)-manyRefusals):], page)
		weight := 1
		if pace == reservation.Recovering {
			weight = pageWeightAgain
		}
		t.length = min(t.length+weight, severalPages)
	}
}

// hasSeveralAddresses reports whether enough addresses were refused. Fewer are enough if they are the last of several
// that r may use, because the others are cooling down.
func (e *evidence) hasSeveralAddresses(t *site, r Request, s *Slot) bool {
	if len(t.addresses) >= severalAddresses {
		return true
	}
	r.Exclude, r.Selection = t.addresses, s.account.confine(r.Selection)
	if !e.fleet.isOutOfProxies(&waiter{Request: r}) {
		return false
	}
	cooling := func(p *proxy) bool { return p != s.proxy && p.Cooldowns[r.Host] != "" }
	return len(t.addresses) > 1 || slices.ContainsFunc(e.fleet.ring(r.Selection), cooling)
}

func seconds(d time.Duration) int64 {
	return int64((min(d, maxRetryAfter) + time.Second - 1) / time.Second)
}
