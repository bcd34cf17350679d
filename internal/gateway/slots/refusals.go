package slots

import (
	"context"
	"hash/maphash"
	"net/http"
	"slices"
	"time"

	"example.com/fairlead/internal/pkg/reservation"
	"example.com/fairlead/internal/pkg/team"
)

// A target is slowed down when it refuses severalAddresses in a row, without serving a request in between.
//
// A 429 or a Retry-After says that the target limits its load. A bare 403 or 503 may only concern the page, and a
// rotating proxy may have many bad addresses. Those count once severalPages are refused in a row, or half as many
// while the target is recovering from a slowdown.
const (
	severalAddresses = 3
	severalPages     = 8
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
}

// Refused reports whether o has one of the statuses with which targets shed load.
func (o Outcome) Refused() bool {
	return o.Status == http.StatusTooManyRequests || o.Status == http.StatusForbidden || o.Status == http.StatusServiceUnavailable
}

// explicit reports whether the target said that it limits its load.
func (o Outcome) explicit() bool { return o.Status == http.StatusTooManyRequests || o.RetryAfter > 0 }

// siteKey has the scope of a slowdown: one host, through the proxies of one namespace.
type siteKey struct{ host, namespace string }

type pageKey struct {
	site *site
	page uint64
}

// site is what the gateway has recently seen of a target.
type site struct {
	// served counts the requests that were served since countedFrom. The latest was for lastPage.
	served                  int
	countedFrom, lastServed time.Time
	lastPage                uint64
	// addresses and pages list the refusals since the latest served request, and lastRefused is the latest's time.
	addresses   []string
	pages       []uint64
	lastRefused time.Time
	hasBadPages bool
}

// Observe records a target's response on the slot s, and returns the target's pace afterwards. If the response may
// change that pace, Observe waits until the API has applied it.
func (b *Broker) Observe(ctx context.Context, r Request, s *Slot, o Outcome) reservation.Pace {
	b.mu.Lock()
	pace, observation := b.observe(r, s, o, b.options.Clock.Now())
	b.mu.Unlock()
	if observation == nil {
		return pace
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	if _, err := post[reservation.Synced](ctx, b.api, r.Token, reservation.PathSync, reservation.Sync{Observation: observation}); err != nil {
		b.options.Log.WarnContext(ctx, "cannot report a target's response", "target", r.Host, "error", err)
	} else if observation.SlowDown {
		b.options.Log.InfoContext(ctx, "slowing down for a target that refuses requests", "target", r.Host, "status", o.Status)
	}
	return pace
}

func (b *Broker) observe(r Request, s *Slot, o Outcome, now time.Time) (reservation.Pace, *reservation.Observation) {
	key, page := siteKey{r.Host, team.NamespaceOf(s.Proxy.Name)}, maphash.String(pageSeed, o.Path)
	t, pace := b.siteOf(key), b.fleet.paces[key.host][key.namespace]
	if !o.Refused() && !o.Banned && o.Status < http.StatusInternalServerError {
		b.countServed(t, page, now)
	}
	slowDown := o.Refused() && pace != reservation.Refusing && b.mustSlowDown(t, r, s, o, pace, now)
	if !slowDown && pace != reservation.Refusing {
		return pace, nil
	}
	t.addresses, t.pages = nil, nil
	return reservation.Refusing, &reservation.Observation{
		ID: s.ID, Target: r.Host, Refused: o.Refused(), RetryAfterSeconds: seconds(o.RetryAfter),
		SlowDown: slowDown, Served: t.served, ServedSeconds: min(now.Sub(t.countedFrom), workedFor).Seconds(),
		Forbidden: o.Status == http.StatusForbidden && !o.Banned,
	}
}

func (b *Broker) siteOf(key siteKey) *site {
	t, known := b.sites.Get(key)
	if !known {
		t = &site{}
		b.sites.Set(key, t)
	}
	return t
}

// countServed ends the run of refusals. The target works, so the pages that it has just refused are refused for their
// own sake, unless a retry is served. A crawler that retries such pages must not cause a slowdown.
func (b *Broker) countServed(t *site, page uint64, now time.Time) {
	for _, refused := range t.pages {
		b.badPages.Set(pageKey{t, refused}, true)
		t.hasBadPages = true
	}
	if t.hasBadPages && b.isBad(t, page) {
		b.badPages.Set(pageKey{t, page}, false)
	}
	switch age := now.Sub(t.countedFrom); {
	case now.Sub(t.lastServed) > countFor:
		t.served, t.countedFrom = 0, now
	case age > countFor:
		t.served, t.countedFrom = t.served/2, now.Add(-age/2)
	}
	t.served++
	t.lastServed, t.lastPage, t.addresses, t.pages = now, page, nil, nil
}

func (b *Broker) isBad(t *site, page uint64) bool {
	bad, _ := b.badPages.Get(pageKey{t, page})
	return bad
}

// mustSlowDown adds a refusal to the run, and reports whether the run shows that the target limits its load.
func (b *Broker) mustSlowDown(t *site, r Request, s *Slot, o Outcome, pace reservation.Pace, now time.Time) bool {
	rules := b.fleet.rulesOf(r.Host)
	if rules.PauseSite && o.RetryAfter > 0 {
		return true
	}
	page := maphash.String(pageSeed, o.Path)
	if rules.NoSlowDown || !o.explicit() && b.isBad(t, page) {
		return false
	}
	t.addRefusal(s, page, now)
	worked := pace == reservation.Recovering || now.Sub(t.lastServed) < workedFor
	return (worked || o.RetryAfter > 0) && len(t.pages) >= pagesNeeded(s, o, pace) && b.hasSeveralAddresses(t, r, s)
}

func (t *site) addRefusal(s *Slot, page uint64, now time.Time) {
	if now.Sub(t.lastRefused) > countFor {
		t.addresses, t.pages = nil, nil
	}
	t.lastRefused = now
	if len(t.addresses) < severalAddresses && (s.Proxy.Rotating || !slices.Contains(t.addresses, s.Proxy.UID)) {
		t.addresses = append(t.addresses, s.Proxy.UID)
	}
	// The page that was served last is not forbidden in itself, so each refusal of it counts.
	if len(t.pages) < severalPages && (page == t.lastPage || !slices.Contains(t.pages, page)) {
		t.pages = append(t.pages, page)
	}
}

func pagesNeeded(s *Slot, o Outcome, pace reservation.Pace) int {
	switch {
	case o.explicit() && !s.Proxy.Rotating:
		return 1
	case pace == reservation.Recovering:
		return severalPages / 2
	}
	return severalPages
}

// hasSeveralAddresses reports whether enough addresses were refused. Two are enough if r has no third.
func (b *Broker) hasSeveralAddresses(t *site, r Request, s *Slot) bool {
	if len(t.addresses) != 2 {
		return len(t.addresses) > 2
	}
	r.Exclude, r.Selection = t.addresses, s.account.confine(r.Selection)
	return b.isOutOfProxies(&waiter{Request: r})
}

func seconds(d time.Duration) int64 {
	return int64((min(d, maxRetryAfter) + time.Second - 1) / time.Second)
}
