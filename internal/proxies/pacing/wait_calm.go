package pacing

import (
	"slices"
	"time"
	"unique"
)

// maxCalmAddresses keeps the search of calm.served short.
const maxCalmAddresses = 128

// calm is the state of a host that needs no lanes: it has neither refused a request nor announced a limit, and too few
// are in progress to fill a lane. Most hosts of a broad crawl stay calm.
type calm struct {
	// open holds the turns in progress, oldest first.
	open   []*turnState
	served []servedAddress
	// The host has been in use without a break from `since` to `used`.
	since, used time.Time
}

type servedAddress struct {
	candidate unique.Handle[Candidate]
	// responses counts those since calm.since.
	responses int
}

// The methods below require the pacer's mutex.

// takeCalm returns a turn without lanes, or nil if the host needs them.
func (h *host) takeCalm(r *TurnRequest, c Candidate, now time.Time) *turnState {
	if h.busy != nil || len(h.open) >= FirstWidth || len(h.served) >= maxCalmAddresses {
		return nil
	}

	if len(h.open) == 0 && now.Sub(h.used) > IdleAfter {
		h.since = now

		for i := range h.served {
			h.served[i].responses = 0
		}
	}

	t := &turnState{host: h, candidate: c, policy: r.policy(), sent: now, sections: r.Sections}
	h.open = append(h.open, t)

	return t
}

// endCalm ends a turn without lanes. It returns false, and does nothing, if the outcome needs them.
func (h *host) endCalm(t *turnState, o Outcome, now time.Time) bool {
	if h.busy != nil || o.Refused() || o.Reset > 0 {
		return false
	}

	h.open = slices.DeleteFunc(h.open, func(other *turnState) bool { return other == t })
	h.used = now

	if o.Status == 0 {
		return true
	}

	if i := slices.IndexFunc(h.served, func(a servedAddress) bool { return a.candidate.Value() == t.candidate }); i >= 0 {
		h.served[i].responses++
	} else {
		h.served = append(h.served, servedAddress{unique.Make(t.candidate), 1})
	}

	return true
}

// openLanes ends the host's calm, and gives its lanes what they would have seen meanwhile.
func (h *host) openLanes(now time.Time) {
	if h.busy != nil {
		return
	}

	h.busy = &busy{}
	h.lastTurn.Limit = maxCrawlers

	for _, served := range h.served {
		a := h.addressOf(mainLanes, Policy{}, served.candidate.Value(), now)
		a.site.Recall(&a.Address, served.responses, h.since, h.used)
	}

	for _, t := range h.open {
		t.address = h.addressOf(mainLanes, t.policy, t.candidate, now)
		t.ticket = t.address.take(t.sections, t.sent).ticket
	}

	h.calm = calm{}
}
