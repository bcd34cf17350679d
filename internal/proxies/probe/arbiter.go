package probe

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"k8s.io/utils/clock"
	"k8s.io/utils/lru"
)

const (
	// diagnosisTimeout limits each extra request that explains a failure.
	diagnosisTimeout = 5 * time.Second
	// directFresh is how long the result of a direct check may be reused. A direct check requests the probe URL
	// without a proxy.
	directFresh = time.Second
	// maxSites limits the probe URLs that are tracked.
	maxSites = 4096
)

// Outage is the start or end of a probe URL's downtime.
type Outage struct {
	// Origin is the scheme and host of the URL.
	Origin string
	Down   bool
	// Message describes the failure and the remedy, if Down.
	Message string
	// Namespace and Name identify the proxy whose probe noticed the change.
	Namespace, Name string
}

// arbiter decides whether a probe failed because of the proxy or the probe URL.
type arbiter struct {
	clock        clock.PassiveClock
	notify       func(Outage)
	failingSince func(Target) time.Time

	mu    sync.Mutex
	sites *lru.Cache
}

// siteKey is everything that determines whether a URL passes.
type siteKey struct {
	url, bodyContains string
	expectedStatus    int
	roots             *x509.CertPool
}

// site is the evidence on one probe URL, shared by all proxies that use it.
type site struct {
	// checking serializes direct checks. It also guards the next three fields, which describe the latest one.
	checking               sync.Mutex
	direct                 Result
	directStart, directEnd time.Time

	mu sync.Mutex
	// witness is the UID of the last proxy that reached the URL, which proves that the URL was up. witnessAt is
	// when that probe started. Both are reset when a later probe through the same proxy fails.
	witness   string
	witnessAt time.Time
	// downAt is when the URL was last found down, or zero if it has been reached since. recoveredAt is when the
	// last outage ended. announced means that the current outage was passed to notify.
	downAt, recoveredAt time.Time
	announced           bool
}

func newArbiter(c clock.PassiveClock, notify func(Outage), failingSince func(Target) time.Time) *arbiter {
	return &arbiter{clock: c, notify: notify, failingSince: failingSince, sites: lru.New(maxSites)}
}

func (a *arbiter) probe(ctx context.Context, t Target) Result {
	if t.Problem != nil {
		return *t.Problem
	}
	t = t.withSession()
	start := a.clock.Now()
	attempts := attemptAll(ctx, t)
	passed := combine(attempts, t.Check.Quorum).Verdict.OK()
	var wg sync.WaitGroup
	for i, at := range attempts {
		s := a.site(t.Check, at.response.url)
		s.observe(t.UID, at.Verdict.OK(), start)
		switch {
		case at.Verdict.OK():
			a.markUp(s, t, at.response.url, start)
		case !passed && at.Verdict == Dead && at.response.local.IsValid():
			wg.Go(func() { attempts[i].Result = a.blame(ctx, s, t, at, start) })
		}
	}
	wg.Wait()
	return conclude(ctx, t, attempts)
}

func (a *arbiter) site(c Check, u string) *site {
	a.mu.Lock()
	defer a.mu.Unlock()
	k := siteKey{u, c.BodyContains, c.ExpectedStatus, c.Roots}
	found, _ := a.sites.Get(k)
	s, ok := found.(*site)
	if !ok {
		s = &site{}
		a.sites.Add(k, s)
	}
	return s
}

// blame decides whether the proxy or the probe URL caused the failure of an attempt that had connected to the
// proxy.
func (a *arbiter) blame(ctx context.Context, s *site, t Target, at attempt, start time.Time) Result {
	u, since := at.response.url, a.failingSince(t)
	direct := a.checkDirectly(ctx, s, t, u, start)
	// The direct check can fail while the URL is up, if the worker has no route to it. So the URL also counts as
	// up if another proxy has reached it since this proxy began to fail.
	up := direct.Verdict.OK() || s.reachedAfter(since)
	if up && !s.recoveredAfter(start) {
		if at.response.status != t.Check.ExpectedStatus && at.response.mayBeSitesBlock() {
			return at.response.judgeBlocked(t.Check)
		}

		return failed(Dead, "%s; the probe URL is up, so check the proxy", at.Message)
	}
	if at.response.status == 0 && !at.response.tunneled && !responsive(ctx, t) || ctx.Err() != nil {
		return at.Result
	}
	if up {
		return failed(TargetDown, "%s; the probe URL has recovered since", at.Message)
	}
	r := failed(TargetDown, "the probe URL also fails without the proxy; restore it, or change healthCheck or --default-probe-url (the chart's defaultProbeURL). Through the proxy: %s. Directly: %s", at.Message, direct.Message)
	// Announce the outage only if this proxy was already failing before this probe (`since` is set). The delay
	// gives other proxies time to reach the URL, in case only the worker cannot.
	if s.markDown(start, a.clock.Now(), !since.IsZero()) {
		a.notify(Outage{Origin: origin(u), Down: true, Message: r.Message, Namespace: t.Namespace, Name: t.Name})
	}
	return r
}

// checkDirectly fetches u without a proxy. Probes that fail together share one request. A successful request is
// reused only if it began after probeStart. An earlier success proves nothing, because the URL may have gone down
// between that request and the probe.
func (a *arbiter) checkDirectly(ctx context.Context, s *site, t Target, u string, probeStart time.Time) Result {
	s.checking.Lock()
	defer s.checking.Unlock()
	if a.clock.Since(s.directEnd) < directFresh && (!s.direct.Verdict.OK() || s.directStart.After(probeStart)) {
		return s.direct
	}
	ctx, cancel := context.WithTimeout(ctx, min(t.Check.Timeout, diagnosisTimeout))
	defer cancel()
	tr := newTransport(t.Check)
	tr.DialContext = (&net.Dialer{Control: refuseLinkLocal}).DialContext
	s.directStart = a.clock.Now()
	s.direct = get(ctx, tr, u).judge(t.Check)
	s.directEnd = a.clock.Now()
	if s.direct.Verdict.OK() {
		a.markUp(s, t, u, s.directStart)
	}
	return s.direct
}

// refuseLinkLocal keeps a probe URL from pointing the worker at a cloud metadata service.
func refuseLinkLocal(_, address string, _ syscall.RawConn) error {
	if a, err := netip.ParseAddrPort(address); err != nil || a.Addr().IsLinkLocalUnicast() {
		return errors.New("link-local addresses are not checked directly")
	}
	return nil
}

// markUp ends the outage of u after a successful request that began at start. It ignores a request that began
// before the URL was last found down.
func (a *arbiter) markUp(s *site, t Target, u string, start time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.downAt.IsZero() || start.Before(s.downAt) {
		return
	}
	if s.announced {
		a.notify(Outage{Origin: origin(u), Namespace: t.Namespace, Name: t.Name})
	}
	s.downAt, s.recoveredAt, s.announced = time.Time{}, a.clock.Now(), false
}

// markDown records an outage, and reports whether the caller should announce it. It returns true once per outage:
// the first time that `confirmed` is true. markDown ignores a probe that started before the last recovery.
func (s *site) markDown(start, now time.Time, confirmed bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.recoveredAt.After(start) {
		return false
	}
	announce := confirmed && !s.announced
	s.downAt, s.announced = now, s.announced || confirmed
	return announce
}

func (s *site) observe(uid string, reached bool, start time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case reached && start.After(s.witnessAt):
		s.witness, s.witnessAt = uid, start
	case !reached && s.witness == uid:
		s.witness, s.witnessAt = "", time.Time{}
	}
}

// reachedAfter reports whether some proxy (s.witness) reached the URL in a probe that started after the time
// `failure`. It returns false if that time is zero.
func (s *site) reachedAfter(failure time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !failure.IsZero() && s.witnessAt.After(failure)
}

func (s *site) recoveredAfter(t time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.recoveredAt.After(t)
}
