package slots

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/url"
	"slices"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/reservation"
)

const (
	// feedLag is how long this gateway avoids a proxy after reporting a ban or rate limit on it. The API puts the
	// proxy in cooldown, but the gateway learns of that only a little later, from the API's feed of updates.
	feedLag = 500 * time.Millisecond
	// unreachableFor is how long a proxy is a last resort after it was reported as unreachable. The API
	// withholds the proxy from the reporting client for the same time.
	unreachableFor = 15 * time.Second
	maxRetryAfter  = 24 * time.Hour
	// defaultCooldown is what the API applies to a rate limit without Retry-After.
	defaultCooldown = 30 * time.Second
	// reportTimeout is short, because a client is waiting.
	reportTimeout = 3 * time.Second
)

type reportBody struct {
	Result            client.Result `json:"result"`
	Target            string        `json:"target"`
	RetryAfterSeconds int64         `json:"retryAfterSeconds,omitempty"`
}

// Report reports the result of a request that used the slot s, such as a ban, to the API. It waits for the API's
// response, so that the report is in effect for the client's next request.
func (b *Broker) Report(ctx context.Context, s *Slot, r client.Report) {
	if !b.applyLocally(s, r) {
		return
	}
	if b.sendReport(ctx, s, r) {
		b.unbind(s.binding)
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.deferReport(s, r, b.clock.Now())
}

// sendReport reports whether the API has responded.
func (b *Broker) sendReport(ctx context.Context, s *Slot, r client.Report) bool {
	body := reportBody{r.Result, r.Target, seconds(r.RetryAfter)}
	return !errors.Is(report(ctx, b, s, "report on a lease", "/v1/leases/"+url.PathEscape(s.ID)+"/report", body), errUnavailable)
}

// report sends what the gateway has learned on the slot s to the API, and logs a failure. During an outage it
// returns errUnavailable at once.
func report[In any](ctx context.Context, b *Broker, s *Slot, action, path string, body In) error {
	if b.isDown() {
		return errUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	_, err := post[struct{}](ctx, b.api, s.account.token, path, body)
	if err == nil {
		return nil
	}
	b.options.Log.WarnContext(ctx, "cannot "+action, "proxy", s.Proxy.Name, "error", err)
	if errors.Is(err, errNotFound) {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.refusal(err)
}

// deferredReport is a ban or rate limit that the gateway applies by itself until it can report it to the API.
type deferredReport struct {
	slot   *Slot
	report client.Report
	// until is the end of a rate limit.
	until time.Time
}

// deferReport starts the gateway's own cooldown. It requires b.mu, as do the next two methods.
func (b *Broker) deferReport(s *Slot, r client.Report, now time.Time) {
	p := s.proxy
	if r.Result != client.Banned && r.Result != client.RateLimited || p.Rotating || p.Cooldowns[r.Target] != "" || len(b.deferred) >= maxRemembered {
		return
	}
	cooldown := reservation.Cooling
	if r.Result == client.Banned {
		cooldown = reservation.Banned
	}
	// The map may be shared with a slot's Grant, which is read without the lock.
	p.Cooldowns = with(maps.Clone(p.Cooldowns), r.Target, cooldown)
	b.deferred = append(b.deferred, deferredReport{s, r, now.Add(cmp.Or(r.RetryAfter, defaultCooldown))})
	b.tunnels.closeOn(p)
}

func (b *Broker) endOwnCooldowns(now time.Time) {
	b.deferred = slices.DeleteFunc(b.deferred, func(d deferredReport) bool {
		over := d.report.Result == client.RateLimited && now.After(d.until)
		if over {
			delete(d.slot.proxy.Cooldowns, d.report.Target)
		}
		return over
	})
}

// sendDeferredReports hands the gateway's own cooldowns to the API, whose feed then replaces them.
func (b *Broker) sendDeferredReports() {
	now, deferred := b.clock.Now(), b.deferred
	b.deferred = nil
	b.tasks.Go(func() {
		for _, d := range deferred {
			if d.report.Result == client.RateLimited {
				d.report.RetryAfter = max(d.until.Sub(now), time.Second)
			}
			b.Report(b.ctx, d.slot, d.report)
		}
	})
}

// applyLocally applies a report to the broker's own state, and returns true if the report should also be sent to
// the API. A ban or rate limit on a rotating proxy is sent only if the request belongs to a session (s.binding is
// set). Without a session, the next request gets a new exit address from such a proxy anyway.
func (b *Broker) applyLocally(s *Slot, r client.Report) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch now := b.clock.Now(); {
	case r.Result == client.OK:
	case r.Result == client.Unreachable:
		s.proxy.avoidUntil = now.Add(unreachableFor)
	case s.Proxy.Rotating:
		return s.binding != nil
	default:
		b.fleet.avoid(s.proxy, r.Target, now.Add(feedLag))
	}
	return true
}

// MoveSession asks the API to use the proxy of s for further requests of r.Session to r.Host. Without the API,
// the session moves at this gateway only. refused is true if the site has refused the session's proxy.
func (b *Broker) MoveSession(ctx context.Context, r Request, s *Slot, refused bool) {
	move := reservation.Sync{Move: &reservation.Move{ID: s.ID, Session: r.Session, Target: r.Host, Refused: refused}}
	err := report(ctx, b, s, "move a session", reservation.PathSync, move)
	b.mu.Lock()
	defer b.mu.Unlock()
	key := bindingKey{s.account, s.account.confine(r.Selection).key, r.Session, r.Host}
	b.sessions.bindings.Set(key, nil)
	if err != nil {
		b.sessions.bind(&binding{key: key, proxy: s.proxy, offline: true})
	}
}

// AnnounceMove makes the next Get for r's session and host report that the session has moved to the proxy of s.
func (b *Broker) AnnounceMove(r Request, s *Slot, reason string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sessions.moves.Set(bindingKey{account: s.account, session: r.Session, host: r.Host}, reason)
}

// unbind forgets which proxy a session is bound to, so that its next request consults the API. It does nothing if
// the argument is nil.
func (b *Broker) unbind(bound *binding) {
	if bound != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.sessions.bindings.Set(bound.key, nil)
	}
}

func seconds(d time.Duration) int64 {
	return int64((min(d, maxRetryAfter) + time.Second - 1) / time.Second)
}
