package traffic

import (
	"time"

	"example.com/fairlead/api/client"
)

// placeKey identifies the redirects of one host to one place.
type placeKey struct {
	host string
	RedirectTarget
}

// AdviceCounts returns what Advise needs to know about a host. The exits have only their counts.
func (s *Store) AdviceCounts(host string, w client.Window, now time.Time) *SiteCounts {
	s.mu.Lock()
	defer s.mu.Unlock()

	p := s.period(w, now)
	site := &SiteCounts{Host: host, Served: p.sum(s.find(client.TrafficQuery{Site: host})...).served(), Exits: map[string]*ExitCounts{}}

	for t := range s.visible {
		for key, e := range t.pairs.entries {
			if key.Host == host {
				total := p.sum(e)
				site.Exits[key.Proxy] = &ExitCounts{Served: total.served(), Lost: total.lost}
			}
		}

		for key, e := range t.places.entries {
			if key.host == host {
				site.Redirects.Add(Redirect{RedirectTarget: key.RedirectTarget, Count: uint32(p.sum(e).Succeeded)}) // #nosec G115 -- a day's count
			}
		}

		for key, e := range t.refusals.entries {
			if key.host == host && key.reason == ReasonBadCertificate {
				site.BadCertificates += p.sum(e).Refused
			}
		}
	}

	return site
}

func (t *shard) addRedirects(sample *Sample, now time.Time) {
	for _, r := range sample.Redirects {
		t.places.add(placeKey{sample.Host, r.RedirectTarget}, now, &counts{OK: r.Count})
	}
}

func (s *sum) served() int64 { return s.Succeeded + s.Tunnels }
