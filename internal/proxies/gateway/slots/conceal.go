package slots

import (
	"slices"
	"time"

	"example.com/fairlead/internal/pkg/reservation"
)

// mustConceal reports whether r has to stay off the proxies that reveal the gateway's address, because another can serve
// it. That includes a proxy that is busy or rate-limited, and one that r has tried already. Otherwise any burst of
// requests, and the retry of any forbidden page, would reveal the address. It requires the broker's mutex.
func (f *fleet) mustConceal(r *Request, now time.Time) bool {
	if !r.Plain || r.only != "" {
		return false
	}

	return slices.ContainsFunc(f.ring(r.Selection), func(p *proxy) bool {
		works := p.Available && !now.Before(p.avoidUntil) && !f.cannotRoute(p, r.Host, now)

		return works && !p.RevealsClient && p.Cooldowns[r.Host] != reservation.Banned
	})
}

func revealsClient(p *proxy) bool { return p.RevealsClient }
