package traffic

import (
	"maps"
	"net/http"
	"time"

	"example.com/fairlead/internal/proxies/reservation"
)

const (
	// A stall is confirmed once it has stallTries tries, of which the first and the last are stallAfter apart.
	stallAfter = 2 * time.Minute
	stallTries = 10
	// stallPause without a try ends a stall that is not confirmed, and StallExpiry one that is.
	stallPause = 5 * time.Minute
	// StallExpiry is the time without a try after which a crawl counts as abandoned.
	StallExpiry = time.Hour

	statusClientGone = 499
)

// Service records whether a site serves requests, through any proxy or through one. Times are zero if unknown.
type Service struct {
	// Served is the time of the latest success or opened tunnel, and Succeeded that of the latest success through
	// one proxy.
	Served, Succeeded time.Time
	Stall
}

// Stall counts the tries since a site last served. It omits the failures that clients report, because most clients
// do not report their successes.
type Stall struct {
	// Since and Last are the times of the first and the latest try, and LastBan that of the latest ban. For a site,
	// LastBan includes the requests that found all proxies cooling down.
	Since, Last, LastBan time.Time
	Tries                int64
	// Rejected means that the site has banned or rate-limited a proxy, so its host name is not a typo.
	Rejected bool
}

// Stalled reports whether the site has served nothing for minutes although it was tried.
func (s *Service) Stalled() bool {
	return (s.Rejected || !s.Served.IsZero()) && s.Tries >= stallTries && s.Last.Sub(s.Since) >= stallAfter
}

// SiteServices returns the Service of each tracked site, by the namespace of the proxies and then by host.
func (s *Store) SiteServices() map[string]map[string]Service {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[string]map[string]Service{}
	for namespace, t := range s.shards {
		all[namespace] = servicesOf(t.sites.entries)
	}
	return all
}

// ProxyServices returns the Service of each tracked combination of a site and a proxy.
func (s *Store) ProxyServices() map[Key]Service {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[Key]Service{}
	for _, t := range s.shards {
		maps.Copy(all, servicesOf(t.pairs.entries))
	}
	return all
}

// CountingSince returns when the Store was created.
func (s *Store) CountingSince() time.Time { return s.created }

func servicesOf[K comparable](entries map[K]*entry) map[K]Service {
	services := make(map[K]Service, len(entries))
	for key, e := range entries {
		if e.service != nil {
			services[key] = *e.service
		}
	}
	return services
}

// recordService applies a sample to the Service of a site, or of a site and a proxy.
func (e *entry) recordService(c *counts, update streak, now time.Time) {
	failed := int64(c.Banned) + int64(c.RateLimited) + int64(c.HTTPErrors) + int64(c.Failed) + int64(c.TunnelsFailed)
	switch {
	case c.OK > 0, c.Tunnels > 0:
		e.service = &Service{Served: now, Succeeded: timeOf(e.LastSuccess)}
	case failed > 0 && c.Reported == 0:
		e.addTries(failed, c.Banned > 0 || c.RateLimited > 0, now)
		if c.Banned > 0 {
			e.service.LastBan = timeOf(update.LastFailure)
		}
	}
}

// addToStalls counts refusals as tries of their site. It requires s.mu.
func (s *Store) addToStalls(r *Refused, now time.Time) {
	// These limits are reached by other requests that are in progress, such as long tunnels that work.
	busy := r.Cause == reservation.CauseAtCapacity || r.Reason == "quota_exceeded" || r.Reason == "budget_exceeded"
	if busy || !r.gotNoProxy() {
		return
	}
	for namespace, t := range s.shards {
		// Refusals that concern several namespaces continue the stalls there, but start none.
		e := t.sites.entries[r.Host]
		continues := r.Namespace == "" && e != nil && e.service != nil && now.Sub(e.service.Last) < stallPause
		if continues || e != nil && namespace != "" && namespace == r.Namespace {
			e.addTries(int64(r.Count), r.Cause == reservation.CauseCooldown, now)

			if r.Cause == reservation.CauseCooldown {
				e.service.LastBan = now
			}
		}
	}
}

// gotNoProxy reports whether valid requests waited for a proxy in vain. Other refusals are a client's mistakes, or
// are already counted as failed attempts.
func (r *Refused) gotNoProxy() bool {
	return r.Status == http.StatusServiceUnavailable || r.Status == statusClientGone
}

// addTries starts or continues a stall.
func (e *entry) addTries(n int64, rejected bool, now time.Time) {
	if e.service == nil {
		e.service = &Service{}
	}
	s := e.service
	if pause := now.Sub(s.Last); pause >= StallExpiry || pause >= stallPause && !s.Stalled() {
		s.Stall = Stall{Since: now}
	}
	s.Last = now
	s.Tries += n
	s.Rejected = s.Rejected || rejected
}
