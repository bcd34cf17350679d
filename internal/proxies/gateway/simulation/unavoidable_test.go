package simulation_test

import (
	"maps"
	"math"
	"slices"
	"testing"
	"time"
)

// unavoidable is the least number of pages that a crawl loses through any proxy, by cause.
//
// The numbers follow from the site's model, and assume the best case wherever the order of requests matters. Outages, waits
// and random refusals are left out, so the true least loss can be higher. A page that the site refuses to everyone, such as
// one of a spent account, never counts as lost.
type unavoidable struct {
	// expired counts the pages beyond the lifetime of credentials that the client never renews.
	expired int
	// overLimit counts the further pages that the limit cannot serve before the client gives up on them.
	overLimit int
}

func (u unavoidable) total() int { return u.expired + u.overLimit }

func (s *scenario) unavoidable() unavoidable {
	expired := s.lostToExpiry()

	// A page that is lost to the limit does not use up a credential, so the two losses overlap.
	return unavoidable{expired: expired, overLimit: max(s.lostToLimit()-expired, 0)}
}

func (s *scenario) lostToExpiry() int {
	if s.state != expiring || s.reaction == renews {
		return 0
	}

	servable := 0
	for page := range s.pages {
		servable += count(!s.forbidden[page])
	}

	// Anonymous clients share one allowance.
	credentials := 1
	if s.credential != "" {
		credentials = s.tokensInUse()
	}

	return max(servable-credentials*s.lifetime, 0)
}

// lostToLimit assumes a proxy that holds every request for as long as its client waits, which gives the limit the most time.
func (s *scenario) lostToLimit() (lost int) {
	longest, bounded := s.longestTimeForPage()
	renewsLimit := s.counts == byCredential && s.reaction == renews

	if s.limit.kind == none || !bounded || renewsLimit {
		return 0
	}

	// The limit may recover during each of the crawl's pauses.
	first := 0

	for _, end := range append(slices.Sorted(maps.Keys(s.pauses)), s.pages) {
		limited := 0
		for page := first; page < end; page++ {
			limited += count(!s.forbidden[page] && (s.counts != byPath || s.isSearch(page)))
		}

		rounds := (end - first + s.clients - 1) / s.clients
		served := s.usableLimiters() * s.limit.mostServed(time.Duration(rounds)*longest, s.latency/2)
		lost += max(limited-served, 0)
		first = end
	}

	return lost
}

// longestTimeForPage returns when a client gives up on a page. A proxy could ask a client that sleeps to wait for longer
// than any limit needs.
func (b behavior) longestTimeForPage() (_ time.Duration, bounded bool) {
	switch b.reaction {
	case sleeps, obeys:
		return 0, false
	case retries:
		return (1 + maxRetries) * b.timeout, true
	case renews: // each retry may follow a sign-in
		return (1 + 2*maxRetries) * b.timeout, true
	default:
		return b.timeout, true
	}
}

// usableLimiters returns the number of separate allowances that the crawl can use.
func (s *scenario) usableLimiters() int {
	addresses := 0
	for proxy, e := range s.exits {
		addresses += count(!e.banned && !s.isUnserved(proxy))
	}

	switch {
	case s.counts == byCredential && s.credential != "":
		return s.tokensInUse()
	case !s.limit.perAddress:
		return 1
	case s.post == boundLogin && s.reaction != renews:
		return min(addresses, s.tokensInUse())
	}

	return addresses
}

// mostServed bounds the requests that one limiter serves in any period of the given length. No request takes less than fastest.
func (l limit) mostServed(length, fastest time.Duration) int {
	highest := l
	if l.factor > 1 {
		highest = l.at(l.changeAt)
	}

	perSecond := highest.perSecond
	perWindow, _ := highest.perWindow()

	var burst float64

	switch l.kind {
	case concurrency:
		perSecond = highest.burst / fastest.Seconds()
		burst = highest.burst
	case tokenBucket:
		burst = l.burst
	case fixedWindow, penalty: // the period may begin at the end of a window
		burst = 2 * float64(perWindow)
	default:
		burst = float64(perWindow)
	}

	// A change of the limit may allow another burst.
	if l.factor != 1 {
		burst *= 2
	}

	return int(math.Ceil(perSecond*length.Seconds() + burst))
}

func TestUnavoidableLoss(t *testing.T) {
	slow := limit{kind: tokenBucket, perSecond: 0.2, burst: 5, factor: 1}
	expires := behavior{timeout: 5 * time.Second, credential: apiKey, state: expiring, lifetime: 30}
	renewed := expires
	renewed.reaction = renews

	// Ten clients with two tokens give up on 100 pages within 50 s, in which the slow limit serves 15.
	for name, tt := range map[string]struct {
		limit  limit
		client behavior
		want   unavoidable
	}{
		"keys that expire":      {client: expires, want: unavoidable{expired: 40}},
		"keys that are renewed": {client: renewed},
		"a slow limit":          {limit: slow, client: behavior{timeout: 5 * time.Second}, want: unavoidable{overLimit: 85}},
		"a client that sleeps":  {limit: slow, client: behavior{timeout: 5 * time.Second, reaction: sleeps}},
		"both causes":           {limit: slow, client: expires, want: unavoidable{expired: 40, overLimit: 45}},
	} {
		s := scenario{behavior: tt.client, limit: tt.limit, pages: 100, clients: 10, tokens: 2}

		if got := s.unavoidable(); got != tt.want {
			t.Errorf("%s: unavoidable = %+v, want %+v", name, got, tt.want)
		}
	}
}
