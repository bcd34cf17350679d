package server

import (
	"slices"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/traffic"
)

// This file, with bantrial_*.go, replaces the members of a pool that a site refuses altogether. A gateway reports a 403
// as a ban only if another proxy is then served, so replacement.bans alone never replaces such a pool. One member is
// replaced as a trial, and the others only if the site serves its new address.

const (
	// A pool counts as refused once the site has served no member for pacing.BanAfter, and has refused
	// refusedMembers of them, or all of a smaller pool. A slowdown tests too few members to wait for all of a large pool.
	refusedMembers = 3
	// A site is still being crawled if its latest request is at most crawledWithin old.
	crawledWithin = time.Minute
	// A ban older than recentBan may belong to an earlier crawl.
	recentBan = 10 * time.Minute
	// trialEvery limits the cost of the trials that do not help.
	trialEvery = time.Hour
)

// trial is a pool's latest trial. It is stored on the pool, so that a new leader neither repeats nor forgets it.
type trial struct {
	Site    string    `json:"site"`
	Started time.Time `json:"started"`
	// Proxy is the member that is replaced, and Incarnation identifies its refused instance.
	Proxy       string `json:"proxy"`
	Incarnation int64  `json:"incarnation"`
	// Served is when the site was first seen to serve the new instance.
	Served time.Time `json:"served,omitzero"`
}

// pool is the state of a ProxyPool during one check.
type pool struct {
	object *crawl.ProxyPool
	trial  trial
	// members are in service and may be replaced. The oldest instance is first.
	members []*crawl.Proxy
	// replacing is true while the replacement of any member is pending.
	replacing bool
	// services is keyed by host and then by member name. sites covers all proxies of the namespace.
	services map[string]map[string]traffic.Service
	sites    map[string]traffic.Service
}

// nextTrial returns the trial to start, if any. It skips the sites in `tested`.
func (p *pool) nextTrial(tested map[string]bool, now time.Time) (next trial, due bool) {
	// A trial that renewed the whole pool has helped, so the next ban need not wait for the hour to pass.
	renewed := !p.trial.Served.IsZero() && !slices.ContainsFunc(p.members, p.predatesTrial)
	if p.replacing || !renewed && now.Sub(p.trial.Started) < trialEvery {
		return next, false
	}
	for host := range p.services {
		worked := !p.sites[host].Served.IsZero() || host == p.trial.Site
		// Of several sites, the one that worked last is the most likely to serve a new address.
		if !worked || tested[host] || due && p.sites[host].Served.Before(p.sites[next.Site].Served) {
			continue
		}
		if m := p.oldestRefused(host, now); m != nil {
			next = trial{Site: host, Started: now.UTC().Truncate(time.Second), Proxy: m.Name, Incarnation: m.Status.Current().Incarnation}
			due = true
		}
	}
	return next, due
}

// oldestRefused returns the member to try if host refuses the whole pool and is still being crawled, or else nil.
func (p *pool) oldestRefused(host string, now time.Time) *crawl.Proxy {
	var served time.Time
	for _, s := range p.services[host] {
		served = later(served, s.Served)
	}

	// The site's own stall includes the requests that got no proxy because all members are cooling down. Its other tries,
	// such as a client that gave up during a pause, do not show that the block has lasted.
	first := now
	last := p.sites[host].LastBan

	var refused []*crawl.Proxy
	for _, m := range p.members {
		s := p.services[host][m.Name]
		if !s.LastBan.After(later(served, readySince(m))) || now.Sub(s.LastBan) > recentBan {
			continue
		}
		refused = append(refused, m)
		last = later(last, s.LastBan)
		if s.Since.Before(first) {
			first = s.Since
		}
	}

	banned := last.Sub(later(first, served)) >= pacing.BanAfter
	crawled := now.Sub(later(last, p.sites[host].Last)) <= crawledWithin

	if len(refused) == 0 || len(refused) < min(refusedMembers, len(p.members)) || !banned || !crawled {
		return nil
	}
	return refused[0]
}

// trialServed returns when the site last served the trial's new instance, or the zero time. An opened tunnel proves
// nothing, because the site may refuse the requests inside it.
func (p *pool) trialServed() time.Time {
	for _, m := range p.members {
		succeeded := p.services[p.trial.Site][m.Name].Succeeded
		if m.Name == p.trial.Proxy && !p.predatesTrial(m) && succeeded.After(p.trial.Started) {
			return succeeded
		}
	}
	return time.Time{}
}

// condemned returns the members to replace: the trial's own, and then those that are refused again after the trial was
// served. It returns none once the site serves an old address, because the site may just have ended a pause for
// everyone. The gateway then reports the remaining bans itself.
func (p *pool) condemned(now time.Time) (condemned []*crawl.Proxy) {
	t := p.trial
	if now.Sub(later(t.Started, t.Served)) >= trialEvery {
		return nil
	}
	for _, m := range p.members {
		switch s := p.services[t.Site][m.Name]; {
		case !p.predatesTrial(m):
		case s.Served.After(t.Started):
			return nil
		case m.Name == t.Proxy, !t.Served.IsZero() && s.LastBan.After(t.Served):
			condemned = append(condemned, m)
		}
	}
	return condemned
}

// predatesTrial reports whether m still has the instance that it had when the trial started.
func (p *pool) predatesTrial(m *crawl.Proxy) bool {
	if m.Name == p.trial.Proxy {
		return m.Status.Current().Incarnation == p.trial.Incarnation
	}
	return readySince(m).Before(p.trial.Started)
}

// readySince separates a member's current instance from earlier ones, whose statistics have the same name.
func readySince(m *crawl.Proxy) time.Time {
	return m.Status.Condition(crawl.ConditionReady).LastTransitionTime.Time
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
