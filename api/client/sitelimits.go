package client

import (
	"fmt"
	"slices"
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

// SiteFinding says what limits the crawl of a site through one pool now, and on what evidence.
type SiteFinding struct {
	Namespace string `json:"namespace"`
	Pool      string `json:"pool,omitempty"`
	// Scope is "address" or "site", or empty if the refusals have shown no limit. The limit is PerMinute or Concurrent.
	Scope      string  `json:"scope,omitempty"`
	PerMinute  float64 `json:"perMinute,omitempty"`
	Concurrent int     `json:"concurrent,omitempty"`
	// PausedUntil is set while the site refuses all addresses. It is the time of the next attempt.
	PausedUntil time.Time `json:"pausedUntil,omitzero"`
	// Refusals counts the refused attempts, of which the latest had Status. Pages counts the pages that were passed on as
	// refused for their own sake.
	Refusals int `json:"refusals"`
	Status   int `json:"status"`
	Pages    int `json:"pages,omitempty"`
	// Path and Key are set if all refusals were for one directory or endpoint, or for one API key. Key holds the first
	// digits of the SHA-256 of the header's value.
	Path string `json:"path,omitempty"`
	Key  string `json:"key,omitempty"`
}

func (f SiteFinding) describe() string {
	proxies := "pool " + f.Pool
	if f.Pool == "" {
		proxies = "namespace " + f.Namespace
	}

	// Addresses that reach their own limits together look like a limit of the whole site, so the sentence claims neither.
	scope := proxies
	if f.Scope == "address" {
		scope = "each address of " + proxies
	}

	var state string

	switch {
	case !f.PausedUntil.IsZero():
		state = fmt.Sprintf("The site refuses every address of %s, and is tried again at %s UTC", proxies, f.PausedUntil.UTC().Format(time.TimeOnly))
	case f.Concurrent > 0:
		state = fmt.Sprintf("The site limits %s, so the gateway sends %d at a time", scope, f.Concurrent)
	case f.PerMinute > 0:
		state = fmt.Sprintf("The site limits %s, so the gateway sends %.0f requests per minute", scope, f.PerMinute)
	case f.Pages > 0:
		state = fmt.Sprintf("No limit of the site slows down %s, but %d of its pages are refused from addresses that get others", proxies, f.Pages)
	default:
		state = "No limit of the site slows down " + proxies + " now"
	}

	var only string

	if f.Path != "" {
		only += ", all under " + f.Path
	}

	if f.Key != "" {
		only += ", all with the key whose SHA-256 begins with " + f.Key
	}

	return fmt.Sprintf("%s (refused attempts: %d%s; the latest had status %d).", state, f.Refusals, only, f.Status)
}

// Notes describes the site's limits, settings, ban rules and findings for people, in one sentence each.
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

	for _, f := range s.Findings {
		notes = append(notes, f.describe())
	}
	for _, slow := range s.Slowdowns {
		if slices.ContainsFunc(s.Findings, func(f SiteFinding) bool { return f.Namespace == slow.Namespace }) {
			continue
		}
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
