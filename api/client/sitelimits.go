package client

import (
	"fmt"
	"strings"
	"time"
)

// SiteLimits is the entry of the targets file that limits a site. A limit of 0 does not apply.
type SiteLimits struct {
	// Target is the entry's host or pattern.
	Target            string  `json:"target"`
	PerMinute         float64 `json:"perMinute,omitempty"`
	PerProxyPerMinute float64 `json:"perProxyPerMinute,omitempty"`
	MaxConcurrent     int     `json:"maxConcurrent,omitempty"`
	// IncludeSubdomains means that the host Target shares the limits with its subdomains.
	IncludeSubdomains bool `json:"includeSubdomains,omitempty"`
}

// SiteSlowdown is the pace of the proxies of one namespace, after the site refused several of them.
type SiteSlowdown struct {
	Namespace string `json:"namespace"`
	// Refusing is true until the site accepts a request again. PerMinute then rises until the slowdown ends.
	Refusing  bool    `json:"refusing"`
	PerMinute float64 `json:"perMinute"`
	// Next is the earliest time of the next request.
	Next time.Time `json:"next"`
}

// Notes describes the site's limits, settings, ban rules and slowdowns for people, in one sentence each.
func (s SiteDetails) Notes() (notes []string) {
	if l := s.Limits; l != nil {
		notes = append(notes, fmt.Sprintf("Limits of %s: %s.", describeTarget(l.Target, l.IncludeSubdomains), l.describe()))
		if s.Tunnels > 0 {
			notes = append(notes, "Requests in opaque tunnels count against these limits. The gateway recognizes them from TLS records: "+
				"exactly for HTTP/1.1, and as an estimate for HTTP/2.")
		}
	}
	if s.Entry != nil {
		notes = append(notes, s.Entry.notes(s.Limits != nil)...)
	}
	for _, slow := range s.Slowdowns {
		state := fmt.Sprintf("It accepts requests again, at %.0f per minute and rising.", slow.PerMinute)
		if slow.Refusing {
			state = "The next request is sent at " + slow.Next.UTC().Format(time.TimeOnly) + " UTC."
		}
		notes = append(notes, fmt.Sprintf("Slowed down: the site refused several addresses of namespace %s. %s", slow.Namespace, state))
	}
	return notes
}

func describeTarget(target string, includeSubdomains bool) string {
	if includeSubdomains {
		return target + " and its subdomains"
	}
	return target
}

func (l *SiteLimits) describe() string {
	var parts []string
	if l.PerMinute > 0 {
		parts = append(parts, fmt.Sprintf("%g requests per minute", l.PerMinute))
	}
	if l.PerProxyPerMinute > 0 {
		parts = append(parts, fmt.Sprintf("%g requests per proxy and minute", l.PerProxyPerMinute))
	}
	if l.MaxConcurrent > 0 {
		parts = append(parts, fmt.Sprintf("%d requests at a time", l.MaxConcurrent))
	}
	return strings.Join(parts, ", ")
}
