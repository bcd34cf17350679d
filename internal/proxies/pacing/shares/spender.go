package shares

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/hostname"
)

// keepFor is how long after its last request to a recalled site a gateway sets SiteUse.Keep.
const keepFor = 10 * time.Second

// The names of the limits, as in the targets file.
const (
	LimitPerMinute  = "perMinute"
	LimitPerProxy   = "perProxyPerMinute"
	LimitConcurrent = "maxConcurrent"
)

// Spender accounts for one gateway's share. The zero value has no share.
type Spender struct {
	// Limits holds the limits by host pattern. It is nil if the API grants no shares.
	Limits map[string]Limit

	granted HeartbeatReply
	// holds is the granted share, with the bits of earlier ones that recent requests still occupy.
	holds Share
	// sequence counts the heartbeats, and answered is the latest one that got a response.
	sequence, answered int
	// renewed is when the latest response arrived, and until is when the share expires.
	renewed, until time.Time
	sites          map[string]*Account
}

// Account is a gateway's use of one site's limits.
type Account struct {
	ID    SiteID
	Limit Limit
	// next is the earliest time of the share's next request, at the given rate. used is the time of the latest
	// request of any kind.
	next, used time.Time
	rate       float64
	// open counts the requests in progress, and fromShare those of them that the share paid for.
	open, fromShare int
	// byProxy holds the times of the share's recent requests by proxy UID, if there is a limit per proxy.
	byProxy map[string][]time.Time
}

// Balance is what a gateway may spend of a site at one moment.
type Balance struct {
	Site *Account
	// Usable is false if only the API can grant the site's requests.
	Usable bool
	// Next is the earliest time of the next request.
	Next time.Time
	// own is the share's amount of the limits, less the requests in progress.
	own Limit
}

// Balance returns what the gateway may spend of a host's limits. cutOff is true while the API is unavailable.
func (s *Spender) Balance(host string, cutOff bool, now time.Time) Balance {
	site := s.siteOf(host)
	limit := site.Limit
	b := Balance{Site: site, Next: site.next, own: s.granted.Share.Of(limit)}
	if b.own.PerMinute == 0 || now.After(s.until) {
		return b
	}
	b.own.Concurrent -= float64(site.fromShare)
	kept, recalled := s.granted.Recalled[site.ID]
	if !recalled && min(limit.PerMinute, limit.PerProxy) >= MinLocalRate {
		b.Usable = true
		return b
	}

	// The API may have been spending the whole of these limits until it noticed the gateway's silence.
	standby := s.renewed.Add(StandbyAfter)
	b.Usable = cutOff && now.After(standby)
	pause := Interval(b.own.PerMinute)
	if recalled && limit.PerProxy < Unlimited {
		pause = max(pause, UsageWindow)
	}

	if resume := standby.Add(pause); recalled && resume.After(b.Next) {
		b.Next = resume
	}
	if recalled && limit.Concurrent < Unlimited {
		b.own.Concurrent = 0
		if kept {
			b.own.Concurrent = float64(1 - site.open)
		}
	}
	return b
}

func (s *Spender) siteOf(host string) *Account {
	limit, _ := hostname.Match(s.Limits, host)
	name := cmp.Or(limit.Site, host)
	site := s.sites[name]
	if site == nil {
		if s.sites == nil {
			s.sites = map[string]*Account{}
		}
		site = &Account{ID: IDOf(name)}
		s.sites[name] = site
	}
	site.Limit = limit
	return site
}

// Exceeded names the limit that keeps a request from being sent now, on any proxy, or returns "".
func (b Balance) Exceeded(now time.Time) string {
	if b.own.Concurrent < 1 {
		return LimitConcurrent
	}
	return b.ExceededRate(now)
}

// ExceededRate is like Exceeded for a further request in a tunnel, which already counts as in progress.
func (b Balance) ExceededRate(now time.Time) string {
	switch {
	case b.Site.Limit.PerProxy < Unlimited && b.Next.Sub(now) > Interval(b.own.PerMinute):
		return LimitPerProxy
	case now.Before(b.Next):
		return LimitPerMinute
	}
	return ""
}

// NextOn returns the earliest time of the next request through the proxy with this UID. The spacing divides a whole
// UsageWindow, so that no minute has more requests than the share allows.
func (b Balance) NextOn(uid string) time.Time {
	turns := b.Site.byProxy[uid]
	if len(turns) == 0 || b.own.PerProxy == 0 {
		return time.Time{}
	}
	next := turns[len(turns)-1].Add(time.Duration(float64(UsageWindow) / b.own.PerProxy))
	// The share may have shrunk since the earlier requests.
	if excess := len(turns) - int(min(b.own.PerProxy, math.MaxInt32)); excess >= 0 && turns[excess].Add(UsageWindow).After(next) {
		return turns[excess].Add(UsageWindow)
	}
	return next
}

// Spend pays for one request through a proxy from the share.
func (b Balance) Spend(uid string, now time.Time) {
	site := b.Site
	site.next = now.Add(UntilNextTurn(now.Sub(site.next), Interval(b.own.PerMinute)))
	site.rate = b.own.PerMinute
	if site.Limit.PerProxy < Unlimited {
		if site.byProxy == nil {
			site.byProxy = map[string][]time.Time{}
		}
		turn := now.Add(UntilNextTurn(now.Sub(b.NextOn(uid)), 0))
		site.byProxy[uid] = append(site.byProxy[uid], turn)
	}
}

// Begin counts a request as in progress, until End is called with the same argument. fromShare is false if the API
// granted the request.
func (s *Account) Begin(fromShare bool, now time.Time) {
	s.used = now
	s.open++
	if fromShare {
		s.fromShare++
	}
}

// End reverts Begin.
func (s *Account) End(fromShare bool) {
	s.open--
	if fromShare {
		s.fromShare--
	}
}

// Expired reports whether the gateway had a share, and the grace period has passed without a renewal.
func (s *Spender) Expired(now time.Time) bool { return s.granted.Share > 0 && now.After(s.until) }

// Portion returns the share as a fraction of AllGateways, for dividing what the API does not spend itself. It is 1 for
// a gateway without a share, which knows of no other gateway.
func (s *Spender) Portion() float64 {
	if s.granted.Share == 0 {
		return 1
	}
	return s.granted.Share.units(shareBits) / AllGateways.units(shareBits)
}

// NewHeartbeat returns the next heartbeat, with the fields that concern the share. If leave is true, it gives up the share.
func (s *Spender) NewHeartbeat(leave, cutOff bool, now time.Time) Heartbeat {
	s.sequence++
	h := Heartbeat{Sequence: s.sequence, Leave: leave, Sites: map[SiteID]SiteUse{}}
	// A gateway that is cut off may still be spending, so it confirms nothing.
	if !cutOff {
		h.Confirms = s.answered
	}
	if leave {
		s.granted.Share = 0
		// The last turn at a fast site is not worth withholding the share from a successor.
		now = now.Add(SilentAfter)
	}
	fits := true
	for name, site := range s.sites {
		own := s.granted.Share.Of(site.Limit)
		use := SiteUse{Limit: site.occupied(now)}
		use.Keep = site.Limit.Concurrent < Unlimited && now.Sub(site.used) < keepFor && own.Concurrent > 0
		fits = fits && own.covers(use.Limit)
		kept, recalled := s.granted.Recalled[site.ID]
		if recalled {
			s.granted.Recalled[site.ID] = kept && use.Keep
		}
		switch unused := use == (SiteUse{}); {
		case unused && site.isIdle(now):
			delete(s.sites, name)
		case recalled && !unused:
			h.Sites[site.ID] = use
		}
	}
	if fits {
		s.holds = s.granted.Share
	}
	h.Holds = s.holds
	return h
}

// Renew applies the response to the latest heartbeat. The share expires at the given time. Renew reports whether the
// API now waits for a confirmation.
func (s *Spender) Renew(a HeartbeatReply, until, now time.Time) (changed bool) {
	changed = a.Share != s.granted.Share || !maps.Equal(a.Recalled, s.granted.Recalled)
	s.granted = a
	s.holds |= a.Share
	s.answered = s.sequence
	s.renewed = now
	s.until = until
	return changed
}

// occupied returns the amount of the site's limits that the share's requests occupy. It forgets the requests that no
// longer count.
func (s *Account) occupied(now time.Time) Limit {
	amount := Limit{Concurrent: float64(s.fromShare)}
	if now.Before(s.next) {
		amount.PerMinute = s.rate
	}
	for uid, times := range s.byProxy {
		s.byProxy[uid] = slices.DeleteFunc(times, func(at time.Time) bool { return now.Sub(at) > UsageWindow })
		amount.PerProxy = max(amount.PerProxy, float64(len(s.byProxy[uid])))
	}
	return amount
}

// isIdle reports whether no request has needed the site for longer than its limit could delay one.
func (s *Account) isIdle(now time.Time) bool {
	return s.open == 0 && now.Sub(s.used) > StandbyAfter+Interval(s.Limit.PerMinute)
}
