package slots

import "slices"

// explainLeak returns the refusal r of w. If w has had to pass over a proxy that reveals the gateway's address, the result
// names that proxy. It requires the broker's mutex.
func (f *fleet) explainLeak(w *waiter, r *Refusal) *Refusal {
	ring := f.ring(w.Selection)

	i := slices.IndexFunc(ring, func(p *proxy) bool { return p.RevealsClient && p.Available })
	if !w.Plain || r.Code != codeNoMatch || i < 0 {
		return r
	}

	explained := *r

	// The API counts only the other proxies, and would say that none matches.
	if !slices.ContainsFunc(ring, func(p *proxy) bool { return !p.RevealsClient }) {
		explained.Message = "no proxy is available"
	}

	explained.Message += "; proxy " + ring[i].Name + " reveals your address (LeaksClientAddress), so it carries no plain HTTP"

	return &explained
}
