package wait

import "time"

// A limit may cover only a section of a host, such as one endpoint or one API key. A section that keeps being served while
// others are refused is therefore paced apart, until it is refused itself.

const (
	maxSections = 1 << 13
	// A section is spared once it would have had expectedRefusals, if the refusals fell on all requests alike.
	expectedRefusals = 2.5
	// The counts start again after a host has had no refusal for countFor.
	countFor = 10 * time.Minute
)

type sectionKey struct {
	counts  *counts
	section uint32
}

// counts holds how many requests were served, and how many were refused at their first attempt.
type counts struct{ served, refused float64 }

// count applies a response to the sections of its request. The methods in this file require the pacer's mutex.
func (h *host) count(sections Sections, served, refused bool, now time.Time) {
	if refused {
		if h.counts == nil || now.Sub(h.refusedAt) > countFor {
			h.counts = &counts{}
		}

		h.refusedAt = now
	}

	if h.counts == nil || now.Sub(h.refusedAt) > countFor || !served && !refused {
		return
	}

	h.counts.add(served)

	for _, section := range sections {
		key := sectionKey{h.counts, section}
		c, _ := h.pacer.sections.Get(key)
		c.add(served)
		h.pacer.sections.Set(key, c)
	}
}

func (c *counts) add(served bool) {
	if served {
		c.served++
	} else {
		c.refused++
	}
}

// spares reports whether the host's refusals leave out any of a request's sections.
func (h *host) spares(sections Sections) bool {
	for i := 0; h.counts != nil && i < len(sections); i++ {
		c, _ := h.pacer.sections.Get(sectionKey{h.counts, sections[i]})
		if sections[i] != 0 && c.refused == 0 && c.served*h.counts.refused >= expectedRefusals*(h.counts.served+h.counts.refused) {
			return true
		}
	}

	return false
}
