package pacing

import (
	"cmp"
	"net/http"
	"time"

	"example.com/fairlead/internal/pkg/recent"
)

// This file, with hold_*.go, decides how long the gateway may withhold a refusal from its client. It has no I/O, no
// lock and no clock.
//
// A refusal is the site's answer, and some can be resolved only by the client: it signs in again, or changes its key. A
// request is therefore held only if waiting may cure it, and while the site's budget for waiting lasts (HoldMemory.Decide). It
// is also held only while its client is still there (Client). hold_trial.go lets requests test a wait that is too long for that.

const (
	// maxStreaks bounds the keys and directories that a HoldMemory follows.
	maxStreaks = 64
	// renewWithin is how soon a client must repeat a refused page for that to count as its reaction.
	renewWithin = 10 * time.Second
	// forgetRefusalsAfter ends a streak that has had no further refusal.
	forgetRefusalsAfter = 5 * time.Minute
)

// ClientRequest describes a client's request. The numbers are hashes, and 0 is none.
type ClientRequest struct {
	Key, Cookie, Page uint32
	// Directory is the first level of the path.
	Directory uint32
	// Reads is true for GET and HEAD. Comparable is true if the gateway has a control for the request.
	Reads, Comparable bool
	// Redirected is true if a redirect has led to this page, which matches a ban rule.
	Redirected bool
	// FirstSent is the start of the first attempt. Refusals counts the refused attempts, of which the latest got Refusal.
	FirstSent time.Time
	Refusals  int
	Refusal   Refusal

	// overtaken counts how often a like request was served between two of those.
	overtaken int
}

// Refusal is a response that refuses a request.
type Refusal struct {
	Outcome

	At         time.Time
	SetsCookie bool
	// Banned is true for the early trial of a banned address.
	Banned bool
	// Rotating is true if the proxy has another address for each attempt.
	Rotating bool
}

// HoldMemory is what one host has shown to one token. The zero value is ready for use.
type HoldMemory struct {
	// directories is a Bloom filter of those in which a page was served.
	directories [4]uint64
	// setsCookies is true if the latest response that was served has set one.
	setsCookies bool
	// Latency is the longest time to a recent response.
	Latency time.Duration

	// streaks stays empty until the first refusal.
	streaks recent.Map[streakKey, *pageRefusals]
	// all is the streak of every key, so that a client that keeps changing its key has one budget.
	all pageRefusals
	// forbidden counts the pages that were found to be refused for their own sake.
	forbidden recent.Map[closure, int]
	// forbids is the status of the latest.
	forbids int
	// passed is the longest wait that has cured a refusal, and passedStatus that refusal's status.
	passed       time.Duration
	passedStatus int
	// curedStatus is that of the latest refusal whose page was then served, with or without a wait.
	curedStatus int
	// delivered is the latest request that got its refusal. The client has cured refusals with the status `renews`
	// by changing its credential.
	delivered *ClientRequest
	renews    int
	// doubted is true while that request's page may yet prove forbidden.
	doubted bool
	// unexplained is true if nothing has shown that the latest refusal is due to a limit.
	unexplained bool

	asked askedWait
	// hungUp is when a client last abandoned a request that was held.
	hungUp time.Time
}

// streakKey identifies a subject: the requests with one key, either in one directory or in all.
type streakKey struct{ key, directory uint32 }

type closure struct {
	directory uint32
	status    int
}

// pageRefusals is a subject's refusals since it was last served.
type pageRefusals struct {
	served, first, latest time.Time
	// delivered is when a client first got one of the refusals.
	delivered time.Time
	// ignored is true if the client has then sent a further request.
	ignored bool
	// pages counts the refused requests, and bypasses those before which the site had served another subject again.
	pages, bypasses int
	// status is that of the latest refusal.
	status int
	// page and cookie are those of the latest refusal, which outlasts the streak.
	page, cookie uint32
}

// Served records a response that is not a refusal.
func (s *HoldMemory) Served(r *ClientRequest, setsCookie bool, took time.Duration, now time.Time) {
	s.setsCookies = setsCookie
	s.Latency = max(took, s.Latency-s.Latency/32)
	s.directories[r.Directory/64%4] |= 1 << (r.Directory % 64)

	if s.streaks.Limit == 0 {
		return
	}

	if s.repeatsDelivered(r) && r.Refusals == 0 && r.credential() != s.delivered.credential() {
		s.renews = s.delivered.Refusal.Status
	}

	if s.doubted && r.Page != s.delivered.Page && r.Refusals == 0 && now.Sub(s.delivered.Refusal.At) < renewWithin {
		s.countForbidden()
	}

	s.asked.served(r, s.repeatsDelivered(r) && s.asked.isLike(s.delivered.Refusal))
	s.doubted = false
	s.curedStatus = cmp.Or(r.Refusal.Status, s.curedStatus)

	// A refusal that another address has cured at once says nothing about waiting.
	streaks := s.streaksOf(r)
	waited := now.Sub(Later(r.FirstSent, streaks[inDirectory].first)) - took

	switch k := streaks[inDirectory]; {
	case k.status == http.StatusTooManyRequests && k.outlasts(firstBudget, k.latest): // a larger budget would have paid
		s.passed = max(s.passed, k.latest.Sub(k.first))
		s.passedStatus = k.status
	case r.Refusals > 0 && k.pages > 0 && waited > max(s.passed, time.Second):
		s.unexplained = false
		s.passed = waited
		s.passedStatus = r.Refusal.Status
	}

	for _, k := range streaks {
		*k = pageRefusals{served: Later(k.served, now.Add(-took)), latest: k.latest, cookie: k.cookie}
	}
}

// Refused adds a refusal to r and to the site. It reports whether a like request was served since r's previous one.
func (s *HoldMemory) Refused(r *ClientRequest, refusal Refusal) (overtaken bool) {
	s.streaks.Limit = maxStreaks
	s.forbidden.Limit = maxStreaks
	streaks := s.streaksOf(r)

	overtaken = r.Refusals > 0 && streaks[inDirectory].served.After(r.Refusal.At)
	if overtaken {
		r.overtaken++
	}

	if r.Refusals == 0 && refusal.Wait > 0 {
		s.asked.row++
	}

	// A closed directory's pages are no sign of a block.
	if !s.isClosed(r, refusal) {
		s.unexplained = !r.Comparable && !refusal.Explicit() && s.passedStatus != refusal.Status

		if streaks[onSite].pages == 0 {
			streaks[inDirectory].bypasses++
		}

		for _, k := range streaks {
			k.add(r, refusal.Status, refusal.At)
		}

		s.asked.record(r, refusal)
	}

	// The client's reaction has not helped.
	if s.repeatsDelivered(r) && r.Refusals > 0 {
		s.renews = 0
	}

	r.Refusals++
	r.Refusal = refusal

	return overtaken
}

// Delivers records that r's client is about to get its refusal, so that other requests wait for its reaction.
func (s *HoldMemory) Delivers(r *ClientRequest, now time.Time) {
	for _, k := range s.streaksOf(r) {
		if k.delivered.IsZero() {
			k.delivered = now
		}
	}
}

// Delivered records that the client gets r's refusal. forbidden is true if that seems to concern the page.
func (s *HoldMemory) Delivered(r ClientRequest, forbidden bool, now time.Time) {
	r.Refusal.At = now
	s.delivered = &r

	s.Delivers(&r, now)

	// Unless a control or a later response shows otherwise, a block may have begun at this page.
	s.doubted = forbidden && !r.Comparable && r.overtaken == 0 && !s.isBypassed(&r)
	if forbidden && !s.doubted {
		s.countForbidden()
	}
}

// Arrived records that the client has sent r at the given time.
func (s *HoldMemory) Arrived(r *ClientRequest, at time.Time) {
	if s.delivered == nil {
		return
	}

	for _, k := range s.streaksOf(r) {
		k.ignored = k.ignored || !k.delivered.IsZero() && !at.Before(k.delivered)
	}
}

func (s *HoldMemory) countForbidden() {
	key := closure{s.delivered.Directory, s.delivered.Refusal.Status}
	s.forbidden.Set(key, s.forbidden.Peek(key)+1)
	s.forbids = key.status
}

// Works reports whether the site has served any request.
func (s *HoldMemory) Works() bool { return s.directories != [4]uint64{} }

// ServesDirectory reports whether the site has served a page in r's top directory. It rarely errs, and only towards true.
func (s *HoldMemory) ServesDirectory(r *ClientRequest) bool {
	return s.directories[r.Directory/64%4]&(1<<(r.Directory%64)) != 0
}

func (s *HoldMemory) repeatsDelivered(r *ClientRequest) bool {
	return s.delivered != nil && s.delivered.Page == r.Page && r.FirstSent.Sub(s.delivered.Refusal.At) < renewWithin
}

// These index the result of streaksOf.
const (
	onSite = iota
	inDirectory
	ofAllKeys
)

// streaksOf returns the streaks of r's key on the whole site and in r's top directory, and that of all keys.
func (s *HoldMemory) streaksOf(r *ClientRequest) [3]*pageRefusals {
	streaks := [3]*pageRefusals{ofAllKeys: &s.all}

	for i, of := range []streakKey{onSite: {key: r.Key}, inDirectory: {r.Key, r.Directory}} {
		streaks[i], _ = s.streaks.Get(of)
		if streaks[i] == nil {
			streaks[i] = &pageRefusals{}
			s.streaks.Set(of, streaks[i])
		}
	}

	return streaks
}

// add records a refusal of r, which does not include it yet.
func (k *pageRefusals) add(r *ClientRequest, status int, at time.Time) {
	if k.pages == 0 || at.Sub(k.latest) > forgetRefusalsAfter {
		*k = pageRefusals{served: k.served, first: at}
	}

	// A page that was refused while others were served is no sign of a block. But a response that was already on its way
	// has only restarted the count.
	uncounted := r.Refusals == 0 || r.Refusal.At.Before(k.first) && !k.served.After(r.Refusal.At)
	if k.pages == 0 || uncounted && r.Page != k.page {
		k.pages++
	}

	k.latest = at
	k.status = status
	k.page = r.Page
	k.cookie = r.Cookie
}

func (r *ClientRequest) credential() [2]uint32 { return [2]uint32{r.Key, r.Cookie} }
