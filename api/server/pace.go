package server

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"slices"
	"sync"
	"time"

	"k8s.io/utils/clock"

	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/reservation"
)

// This file serves the pacer that gateways share, and holds what they have found out about sites' limits.

const (
	// abandonAfter ends a turn whose gateway has not, as after a crash.
	abandonAfter = time.Minute
	// A finding is shown for currentFor after it was last repeated. Direct leases get it at most once in followEvery.
	currentFor  = 10 * time.Second
	followEvery = 500 * time.Millisecond
	// These bound the memory that a token can fill.
	maxHosts      = 1 << 12
	maxPacedPools = 32
	maxTurns      = 1 << 16
	maxPaceWait   = 24 * time.Hour
)

// paceRoutes holds the state of the routes, which is not journaled: a site that still limits shows that again.
type paceRoutes struct {
	clock clock.PassiveClock
	pacer *pacing.Pacer
	rules func(host string) reservation.Rules

	mu       sync.Mutex
	turns    map[string]openTurn
	findings recent.Map[string, []finding]
	// limitedAt holds when a site last limited each address of a pool, by namespace/name.
	limitedAt recent.Map[string, time.Time]
}

type openTurn struct {
	pacing.ProxyTurn

	abandon *time.Timer
}

type finding struct {
	pacing.HostFinding

	at time.Time
}

// newPaceRoutes returns the routes. rules returns a host's settings.
func newPaceRoutes(c clock.PassiveClock, rules func(host string) reservation.Rules) *paceRoutes {
	return &paceRoutes{
		clock: c, rules: rules, pacer: pacing.NewPacer(true), turns: map[string]openTurn{},
		findings: recent.Map[string, []finding]{Limit: maxHosts}, limitedAt: recent.Map[string, time.Time]{Limit: maxHosts},
	}
}

// Wait serves reservation.PathPaceWait.
func (s *paceRoutes) Wait(w http.ResponseWriter, r *http.Request, _ *lease.Engine) error {
	var request pacing.TurnRequest

	err := httpapi.Decode(r, &request)
	err = cmp.Or(err, httpapi.CheckName("run", request.Run))

	for _, c := range request.Candidates {
		err = cmp.Or(err, check(r, request.Host, c.Pool), httpapi.CheckName("proxy", c.Proxy), httpapi.CheckName("address", c.Address))
	}

	if err != nil || len(request.Candidates) == 0 {
		return cmp.Or(err, httpapi.BadRequest("invalid_body", "candidates must not be empty"))
	}

	request.Client = httpapi.CallerOf(r).Client

	turn, result := s.pacer.Wait(r.Context(), request)
	if turn.Valid() {
		result.ID = s.open(turn)
	}

	httpapi.Respond(w, http.StatusOK, result)

	return nil
}

// open returns the ID of a turn. It is random, so only the turn's holder can end it.
func (s *paceRoutes) open(turn pacing.ProxyTurn) string {
	s.mu.Lock()
	defer s.mu.Unlock()

	id := rand.Text()
	if len(s.turns) >= maxTurns {
		turn.Observe(pacing.Attempt{})

		return id
	}

	s.turns[id] = openTurn{turn, time.AfterFunc(abandonAfter, func() {
		if s.close(id).Valid() {
			turn.Observe(pacing.Attempt{})
		}
	})}

	return id
}

func (s *paceRoutes) close(id string) pacing.ProxyTurn {
	s.mu.Lock()
	defer s.mu.Unlock()

	t, ok := s.turns[id]
	if ok {
		t.abandon.Stop()
		delete(s.turns, id)
	}

	return t.ProxyTurn
}

// Observe serves reservation.PathPaceObserve.
func (s *paceRoutes) Observe(w http.ResponseWriter, r *http.Request, e *lease.Engine) error {
	var o pacing.Observation

	if err := httpapi.Decode(r, &o); err != nil {
		return err
	}

	verdict := pacing.ObservationReply{Verdict: pacing.Verdict{Action: pacing.Retry, Inquiry: o.Inquiry}, Limited: true}
	o.Wait = min(o.Wait, maxPaceWait)

	if turn := s.close(o.ID); turn.Valid() {
		verdict = turn.Observe(o.Attempt)
		s.store(r, e, turn.Findings())
	}

	httpapi.Respond(w, http.StatusOK, verdict)

	return nil
}

// Publish serves reservation.PathFindings.
func (s *paceRoutes) Publish(w http.ResponseWriter, r *http.Request, e *lease.Engine) error {
	var message pacing.Findings

	err := httpapi.Decode(r, &message)
	for _, f := range message.Findings {
		err = cmp.Or(err, check(r, f.Host, f.Pool), checkRanges(f))
	}

	if err != nil {
		return err
	}

	s.store(r, e, message.Findings)
	w.WriteHeader(http.StatusNoContent)

	return nil
}

// store records findings, and makes the direct leases of their pools follow announced pauses and learned rates.
func (s *paceRoutes) store(r *http.Request, e *lease.Engine, findings []pacing.HostFinding) {
	var sync reservation.Sync

	for _, f := range findings {
		pace := reservation.TargetPace{Host: f.Host, Namespace: f.Namespace, PerMinute: f.PerMinute}

		switch stored := s.record(f); {
		case !stored:
			continue
		case pausesLeases(f):
			pace.Pace = reservation.Refusing
		case coversSite(f) && f.PerMinute > 0:
			pace.Pace = reservation.Recovering
		case disprovesWait(f):
			pace.Pace = reservation.FullSpeed
		default:
			continue
		}

		allPools := pausesLeases(f) && s.rules(f.Host).PauseSite
		sync.Found = append(sync.Found, reservation.FoundPace{TargetPace: pace, Pool: f.Name, AllPools: allPools, Next: f.Next, Asked: min(f.Asked, maxPaceWait)})
	}

	if len(sync.Found) > 0 {
		// It fails only if the engine has stopped, and its successor gets the next findings.
		_, _ = e.SyncReservations(r.Context(), httpapi.CallerOf(r).Client, sync)
	}
}

// coversSite is false for a finding about one key or path, because a lease may be for another.
func coversSite(f pacing.HostFinding) bool {
	return f.Scope == pacing.ScopeSite && f.Key == "" && !f.Spares
}

// pausesLeases is false for an inferred pause, because the site may refuse only the gateway's crawler.
func pausesLeases(f pacing.HostFinding) bool { return coversSite(f) && f.Paused && !f.Inferred }

// disprovesWait reports whether the site serves the pool, although it may have asked all of it to wait.
func disprovesWait(f pacing.HostFinding) bool { return f.Resumed || f.Spares }

// record stores f, unless it merely repeats what has just been stored.
func (s *paceRoutes) record(f pacing.HostFinding) (stored bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	now := s.clock.Now()
	all, _ := s.findings.Get(f.Host)

	if f.Scope == pacing.ScopeAddress {
		s.limitedAt.Set(f.Namespace+"/"+f.Name, now)
	}

	i := slices.IndexFunc(all, func(other finding) bool { return other.Pool == f.Pool && other.Lanes == f.Lanes })

	switch {
	case i < 0:
		s.findings.Set(f.Host, append(all[max(len(all)-maxPacedPools, 0):], finding{f, now}))
	case now.Sub(all[i].at) < followEvery && all[i].Paused == f.Paused && all[i].Inferred == f.Inferred:
		return false
	default:
		all[i] = finding{f, now}
	}

	return true
}

// Findings returns the current findings for a host, in the given namespaces.
func (s *paceRoutes) Findings(host string, namespaces access.Namespaces) (visible []apiclient.SiteFinding) {
	s.mu.Lock()
	defer s.mu.Unlock()

	all, _ := s.findings.Get(host)
	for _, f := range all {
		if !namespaces.Has(f.Namespace) || !s.isCurrent(f) {
			continue
		}

		view := apiclient.SiteFinding{
			Namespace: f.Namespace, Pool: f.Name, Scope: f.Scope, PerMinute: f.PerMinute, Concurrent: f.Concurrent,
			Refusals: f.Refusals, Status: f.Status, Pages: f.Pages, Path: f.Path, Key: f.Key,
		}
		if f.Paused {
			view.PausedUntil = f.at.Add(f.Next).UTC()
		}

		visible = append(visible, view)
	}

	return visible
}

func (s *paceRoutes) isCurrent(f finding) bool { return s.clock.Since(f.at) <= currentFor+f.Next }

// InfersPause reports whether a gateway has paused the pool of p for a host, although direct leases continue.
func (s *paceRoutes) InfersPause(host string, p lease.Candidate) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	return slices.ContainsFunc(s.findings.Peek(host), func(f finding) bool {
		ofPool := f.Namespace == access.NamespaceOf(p.Key) && f.Name == p.Attributes["pool"]

		return ofPool && f.Inferred && coversSite(f.HostFinding) && s.isCurrent(f)
	})
}

// LimitsAddresses reports whether requests through a pool wait for a limit that a site sets on each address.
func (s *paceRoutes) LimitsAddresses(namespace, pool string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	at, _ := s.limitedAt.Get(namespace + "/" + pool)

	return s.clock.Since(at) < currentFor
}

// Forget drops what has been learned about a host. It returns the number of pauses that only gateways followed; the lease
// engine counts the others.
func (s *paceRoutes) Forget(host string) (pauses int) {
	s.pacer.ForgetHost(host)

	s.mu.Lock()
	defer s.mu.Unlock()

	for _, f := range s.findings.Peek(host) {
		if f.Paused && s.isCurrent(f) && !pausesLeases(f.HostFinding) {
			pauses++
		}
	}

	s.findings.Set(host, nil)

	return pauses
}

func check(r *http.Request, host string, pool pacing.Pool) error {
	if normalized, err := hostname.Normalize(host); err != nil || normalized != host {
		return httpapi.BadRequest("invalid_body", "host must be a normalized host name")
	}

	// One team must not slow down the crawl of another.
	if !httpapi.CallerOf(r).Namespaces(access.ScopeCrawler).Has(pool.Namespace) {
		return httpapi.NewError(http.StatusForbidden, "forbidden", "the token does not cover the namespace of the proxies")
	}

	return cmp.Or(httpapi.CheckName("namespace", pool.Namespace), httpapi.CheckName("pool", pool.Name))
}

func checkRanges(f pacing.HostFinding) error {
	knownScope := f.Scope == "" || f.Scope == pacing.ScopeAddress || f.Scope == pacing.ScopeSite
	negative := f.PerMinute < 0 || f.Next < 0 || min(f.Concurrent, f.Refusals, f.Status, f.Pages) < 0

	if !knownScope || negative || f.Next > maxPaceWait || !f.Valid() {
		return httpapi.BadRequest("invalid_body", "the finding for %s is out of range", f.Host)
	}

	return nil
}
