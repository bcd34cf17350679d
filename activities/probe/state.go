package probe

import (
	"slices"
	"time"

	"golang.org/x/time/rate"
)

const (
	// startupEvery is the probe interval of a proxy without a verdict, so that a new one does not
	// wait a full interval because its first probe came a moment early.
	startupEvery = 2 * time.Second
	// startupInconclusive ends those fast probes for a probe URL that is down or rate-limiting.
	startupInconclusive = 5
	// confirmEvery is the probe interval while a failure that a client reported is confirmed.
	confirmEvery = time.Second
	// detailEvery and warningEvery are the minimum times between reports that flip nothing.
	detailEvery  = time.Minute
	warningEvery = 10 * time.Second
	// Each report costs about five Temporal actions, so after a burst, those that flip nothing
	// are limited further: one per latencyEvery for latency, and one per reasonEvery for the rest.
	latencyEvery, latencyBurst = 4 * time.Hour, 2
	reasonEvery, reasonBurst   = 30 * time.Minute, 8
	// latencySamples is the number of probes whose median latency is reported.
	latencySamples = 9
	// badExits is how many consecutive probes of a rotating proxy must be inconclusive before that
	// is reported. Some exit addresses are always blocked.
	badExits = 5
	// resendAfter is how long the status may contradict a report before it is sent again. It
	// doubles with each resend, up to maxResendShift times.
	resendAfter    = 15 * time.Second
	maxResendShift = 5
	// A latency change is reported if it exceeds minLatencyChange and half the reported value.
	minLatencyChange = 20 * time.Millisecond
)

// changeKind classifies what has changed since the last report.
type changeKind int

const (
	noChange changeKind = iota
	// detail is a new latency, exit address or reason.
	detail
	// flip is a first result, or a change between healthy and unhealthy.
	flip
)

// opinion is a verdict that has passed its threshold.
type opinion struct {
	known   bool
	healthy bool
}

// state is the probe history of one target. The caller holds the lock and supplies the time.
type state struct {
	target Target
	// inFlight is set from when a probe is due until it ends.
	inFlight, reporting bool
	// throttled is the Throttled field of the last result.
	throttled bool
	// requested is true from a probe request until that probe starts. confirming is true from then until a
	// probe does not fail.
	requested, confirming bool

	// dueAt is when the first probe is due, and lastProbe when the latest one started.
	dueAt, lastProbe time.Time

	opinion                           opinion
	successes, failures, inconclusive int
	// lastFailure is when the latest counted failure ended. failingSince is when the first probe after the last
	// success ended.
	lastFailure, failingSince time.Time
	// proof is the latest result that does not contradict the opinion.
	proof   Result
	proofAt time.Time
	// latencies are those of the last passing probes, oldest first.
	latencies []time.Duration

	// sent, sentResult and sentAt describe the last report, or else the status.
	sent       opinion
	sentResult Result
	sentAt     time.Time
	// mismatchAt is when the status was first seen to contradict the last report.
	mismatchAt time.Time
	resends    int

	latencyReports, reasonReports *rate.Limiter
}

// newState starts from the status. If that has a verdict, the first probe is spread over an
// interval, so that a restart does not probe everything at once.
func newState(t Target, now time.Time, jitter float64) *state {
	p := t.Published
	s := &state{target: t, dueAt: now, sentResult: Result{Verdict: p.Verdict, Latency: p.Latency, ExitIP: p.ExitIP}}
	s.latencyReports, s.reasonReports = rate.NewLimiter(rate.Every(latencyEvery), latencyBurst), rate.NewLimiter(rate.Every(reasonEvery), reasonBurst)
	if !p.Known {
		return s
	}
	s.opinion = opinion{known: true, healthy: p.Healthy != p.Overridden}
	s.sent = opinion{known: true, healthy: p.Healthy}
	s.proof = s.sentResult
	s.dueAt = now.Add(time.Duration(jitter * float64(t.Check.Interval)))
	return s
}

func (s *state) due(now time.Time) bool {
	switch {
	case s.requested:
		return true
	case s.lastProbe.IsZero():
		return !now.Before(s.dueAt)
	}
	return now.Sub(s.lastProbe) >= s.interval()
}

// interval is the time between the starts of the last probe and the next.
func (s *state) interval() time.Duration {
	c := &s.target.Check
	switch {
	case !s.opinion.known && s.inconclusive < startupInconclusive:
		return min(c.Interval, startupEvery)
	case !s.opinion.healthy || s.failures == 0 || s.inconclusive > 0:
		return c.Interval
	case s.confirming:
		return min(c.Interval, confirmEvery)
	}
	// Make up for the timeout of the deciding probe, so that a silent proxy is withdrawn as
	// quickly as one that refuses connections.
	return c.Interval - s.lastFailure.Sub(s.lastProbe)/time.Duration(max(1, c.FailureThreshold-1))
}

func (s *state) started(now time.Time) {
	s.lastProbe = now
	s.confirming, s.requested = s.confirming || s.requested, false
}

func (s *state) record(r Result, now time.Time) {
	s.throttled = r.Throttled
	if r.Verdict.OK() {
		s.failingSince, s.confirming = time.Time{}, false
		r.Latency = s.smooth(r.Latency)
	} else if s.failingSince.IsZero() {
		s.failingSince = now
	}
	if r.Verdict.inconclusive() {
		s.recordInconclusive(r, now)
		return
	}
	s.count(r.Verdict, now)
	// A proxy that is still starting is expected to be Dead. Other failures need explaining.
	explains := !s.opinion.known && !r.Verdict.OK() && r.Verdict != Dead
	if explains || s.opinion == (opinion{known: true, healthy: r.Verdict.OK()}) {
		s.proof, s.proofAt = r, now
	}
}

func (s *state) recordInconclusive(r Result, now time.Time) {
	s.inconclusive++
	if s.target.Rotating && s.opinion.healthy && s.inconclusive < badExits {
		return
	}
	r.Latency, r.ExitIP = s.proof.Latency, s.proof.ExitIP
	s.proof, s.proofAt = r, now
}

// smooth adds a sample and returns the median, or the sample itself if there are too few.
func (s *state) smooth(latency time.Duration) time.Duration {
	if len(s.latencies) == latencySamples {
		s.latencies = slices.Delete(s.latencies, 0, 1)
	}
	if s.latencies = append(s.latencies, latency); len(s.latencies) < 3 {
		return latency
	}
	return slices.Sorted(slices.Values(s.latencies))[len(s.latencies)/2]
}

func (s *state) count(v Verdict, now time.Time) {
	s.inconclusive = 0
	switch {
	case v.OK():
		s.successes, s.failures = s.successes+1, 0
	case s.tooSoon(now), v == Dead && !s.opinion.known && now.Before(s.target.GraceUntil):
		s.successes = 0
	default:
		s.successes, s.failures, s.lastFailure = 0, s.failures+1, now
	}
	switch {
	case s.successes >= s.target.Check.SuccessThreshold:
		s.opinion = opinion{known: true, healthy: true}
	case s.failures >= s.target.Check.FailureThreshold:
		s.opinion = opinion{known: true, healthy: false}
	}
}

// tooSoon keeps the fast startup probes from declaring a managed proxy dead before it is up.
func (s *state) tooSoon(now time.Time) bool {
	interval := s.target.Check.Interval
	return !s.opinion.known && !s.target.External && s.failures > 0 && interval > startupEvery && now.Sub(s.lastFailure) < interval
}

func (s *state) pendingChange(now time.Time) changeKind {
	switch {
	case s.proofAt.IsZero():
		return noChange
	case s.opinion != s.sent, !s.opinion.known && s.sentAt.IsZero():
		return flip
	case s.budget().TokensAt(now) < 1:
		return noChange
	case s.warningChanged() && now.Sub(s.sentAt) >= warningEvery:
		return detail
	case s.detailChanged() && now.Sub(s.sentAt) >= detailEvery:
		return detail
	}
	return noChange
}

// budget returns the limiter for reporting the current details.
func (s *state) budget() *rate.Limiter {
	was, is := s.sentResult, s.proof
	speed := func(v Verdict) bool { return v == Healthy || v == Slow }
	if was.ExitIP == is.ExitIP && (was.Verdict == is.Verdict || speed(was.Verdict) && speed(is.Verdict)) {
		return s.latencyReports
	}
	return s.reasonReports
}

func (s *state) warningChanged() bool {
	was, is := s.sentResult.Verdict, s.proof.Verdict
	return was != is && (was.inconclusive() || is.inconclusive() || was == LeaksClient || is == LeaksClient)
}

func (s *state) detailChanged() bool {
	was, is := s.sentResult, s.proof
	switch {
	case was.Verdict != "" && was.Verdict != is.Verdict:
		return true
	case !s.opinion.healthy:
		return false
	case was.Verdict != "" && was.ExitIP != is.ExitIP:
		return true
	}
	return (is.Latency - was.Latency).Abs() > max(minLatencyChange, was.Latency/2)
}

// reportLost reports whether the status has contradicted the last report for so long that the report must have
// been lost.
func (s *state) reportLost(p Published, now time.Time) bool {
	agrees := p.Known && p.Healthy == s.opinion.healthy
	if !s.opinion.known {
		agrees = p.Verdict != ""
	}
	if s.proofAt.IsZero() || s.sent != s.opinion || agrees {
		s.mismatchAt, s.resends = time.Time{}, 0
		return false
	}
	if s.mismatchAt.IsZero() {
		s.mismatchAt = now
	}
	return now.Sub(s.mismatchAt) >= resendAfter<<min(s.resends, maxResendShift)
}

func (s *state) reported(t Transition, now time.Time) {
	s.sent = opinion{known: !t.Inconclusive, healthy: t.Healthy}
	s.sentResult = Result{Verdict: t.Verdict, Latency: t.Latency, ExitIP: t.ExitIP, Message: t.Message}
	s.sentAt = now
	if !s.mismatchAt.IsZero() {
		s.resends++
	}
	s.mismatchAt = time.Time{}
}

func (s *state) transition() Transition {
	return Transition{
		UID: s.target.UID, Incarnation: s.target.Incarnation, Namespace: s.target.Namespace, Name: s.target.Name,
		Verdict: s.proof.Verdict, Healthy: s.opinion.healthy, Latency: s.proof.Latency, ExitIP: s.proof.ExitIP,
		Message: s.proof.Message, At: s.proofAt, Inconclusive: !s.opinion.known,
	}
}
