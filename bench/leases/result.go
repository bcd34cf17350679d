package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// result summarizes a run.
type result struct {
	kills, failovers int
	// counts holds the number of violations of each kind.
	counts map[verdict]int
	// checked is set once every phase has run its linearizability check.
	checked bool
	// undecided counts the proxies whose check timed out.
	undecided int
	// serving and failover hold recovery times:
	//   - serving: from killing the single, file-backed API process until it serves again.
	//   - failover: from a fault in the leading PostgreSQL-backed replica until another replica serves.
	serving, failover []sample
}

// sample is a measured duration.
type sample struct {
	took time.Duration
	// stalled is how much of the measured duration the host was stalled; see stallMonitor.
	stalled time.Duration
}

func (t sample) String() string {
	if t.stalled == 0 {
		return seconds(t.took)
	}
	return fmt.Sprintf("%s, of which the host stalled for %s", seconds(t.took), seconds(t.stalled))
}

// String returns the last line of a run's output.
func (r *result) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d kills, %d failovers:", r.kills, r.failovers)
	for _, v := range []verdict{leaseLost, sessionLost, cooldownLost, grantedTwice} {
		fmt.Fprintf(&b, " %d %s,", r.counts[v], v)
	}
	switch {
	case r.counts[notLinearizable] > 0:
		b.WriteString(" not linearizable")
	case r.undecided > 0:
		fmt.Fprintf(&b, " linearizability undecided for %d proxies", r.undecided)
	case r.checked:
		b.WriteString(" linearizable")
	default:
		b.WriteString(" linearizability not checked")
	}
	if n := r.counts[otherViolation]; n > 0 {
		fmt.Fprintf(&b, ", %d other violations", n)
	}
	lead := ";"
	for _, m := range []struct {
		what  string
		times []sample
	}{{"serving again after", r.serving}, {"failover", r.failover}} {
		if len(m.times) > 0 {
			fmt.Fprintf(&b, "%s %s %.1f s at most", lead, m.what, slices.Max(sorted(m.times)).Seconds())
			lead = ","
		}
	}
	return b.String()
}

// exceededLimits describes the recovery limits that were exceeded.
func (r *result) exceededLimits(serving, failover time.Duration) (what []string) {
	for _, m := range []struct {
		name  string
		times []sample
		bound time.Duration
	}{{"serving again", r.serving, serving}, {"failover", r.failover, failover}} {
		if n := countOver(m.times, m.bound); n > 0 {
			what = append(what, fmt.Sprintf("%s took longer than %s %d times", m.name, m.bound, n))
		}
	}
	return what
}

func countOver(times []sample, bound time.Duration) (n int) {
	for _, t := range times {
		if t.took-t.stalled > bound {
			n++
		}
	}
	return n
}

func sorted(times []sample) (all []time.Duration) {
	for _, t := range times {
		all = append(all, t.took)
	}
	slices.Sort(all)
	return all
}

// distribution formats the percentiles of the samples, in seconds.
func distribution(times []sample) string {
	all := sorted(times)
	at := func(percent int) float64 { return all[(len(all)-1)*percent/100].Seconds() }
	return fmt.Sprintf("%d samples, min %.2f s, p50 %.2f s, p90 %.2f s, max %.2f s", len(all), at(0), at(50), at(90), at(100))
}
