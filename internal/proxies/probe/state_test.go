package probe

import (
	"testing"
	"time"
)

func TestWhichDetailChangesAreReported(t *testing.T) {
	const ms = time.Millisecond
	reportedAt := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	healthy := func(latency time.Duration) Result {
		return Result{Verdict: Healthy, Latency: latency, ExitIP: "192.0.2.1"}
	}
	tests := []struct {
		name   string
		before Result
		now    Result
		after  time.Duration
		want   changeKind
	}{
		{"jitter between 40 and 60 ms is not", healthy(40 * ms), healthy(60 * ms), time.Hour, noChange},
		{"more than 20 ms and more than half is", healthy(40 * ms), healthy(61 * ms), time.Hour, detailChange},
		{"more than 20 ms, less than half is not", healthy(100 * ms), healthy(149 * ms), time.Hour, noChange},
		{"half of next to nothing is not", healthy(1 * ms), healthy(20 * ms), time.Hour, noChange},
		{"an improvement is", healthy(100 * ms), healthy(40 * ms), time.Hour, detailChange},
		{"not within a minute", healthy(40 * ms), healthy(400 * ms), time.Minute - 1, noChange},
		{"a minute later", healthy(40 * ms), healthy(400 * ms), time.Minute, detailChange},
		{"slow is a reason", healthy(40 * ms), Result{Verdict: Slow, Latency: 50 * ms, ExitIP: "192.0.2.1"}, time.Hour, detailChange},
		{"another exit is", healthy(40 * ms), Result{Verdict: Healthy, Latency: 40 * ms, ExitIP: "192.0.2.2"}, time.Hour, detailChange},
		{"another reason to be unhealthy is", Result{Verdict: Dead}, Result{Verdict: Auth}, time.Hour, detailChange},
		{"the same reason is not", Result{Verdict: Dead, Message: "a"}, Result{Verdict: Dead, Message: "b"}, time.Hour, noChange},
		{"latency of an unhealthy proxy is not", Result{Verdict: WrongExit, Latency: 40 * ms}, Result{Verdict: WrongExit, Latency: 400 * ms}, time.Hour, noChange},
		{"a single failure is not", healthy(40 * ms), Result{Verdict: Dead}, time.Hour, noChange},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			target := Target{Check: Check{Interval: time.Second, SuccessThreshold: 1, FailureThreshold: 1}}
			if tt.before.Verdict.OK() && !tt.now.Verdict.OK() {
				target.Check.FailureThreshold = 2
			}
			s := newState(target, reportedAt, 0)
			s.record(tt.before, reportedAt)
			s.reported(s.transition(), reportedAt)
			now := reportedAt.Add(tt.after)
			s.record(tt.now, now)
			if got := s.pendingChange(now); got != tt.want {
				t.Errorf("got %v, want %v", got, tt.want)
			}
		})
	}
}

func TestFlappingDetailsAreReportedWithinABudget(t *testing.T) {
	fast, slow := Result{Verdict: Healthy, Latency: time.Millisecond}, Result{Verdict: Slow, Latency: time.Second}
	for other, want := range map[Result]int{slow: 7, {Verdict: Blocked}: 55} {
		now, reports := time.Unix(1, 0), 0
		s := newState(Target{Check: Check{SuccessThreshold: 1, FailureThreshold: 1}, Published: Published{Known: true, Healthy: true, Verdict: Healthy}}, now, 0)
		for i := range 24 * 120 {
			now = now.Add(DefaultInterval)
			if s.record([]Result{fast, other}[i/7%2], now); s.pendingChange(now) == detailChange && s.budget().AllowN(now, 1) {
				s.reported(s.transition(), now)
				reports++
			}
		}
		if reports != want {
			t.Errorf("alternating with %s caused %d reports in a day, want %d", other.Verdict, reports, want)
		}
	}
}

func TestLatencySpikeIsNotReported(t *testing.T) {
	now := time.Unix(1, 0)
	s := newState(Target{Check: Check{SuccessThreshold: 1, FailureThreshold: 1}, Published: Published{Known: true, Healthy: true, Latency: time.Second}}, now, 0)
	for _, seconds := range []time.Duration{1, 1, 9, 1, 9} {
		if s.record(Result{Verdict: Healthy, Latency: seconds * time.Second}, now); s.pendingChange(now) != noChange {
			t.Errorf("latencies %v are reported", s.latencies)
		}
	}
}
