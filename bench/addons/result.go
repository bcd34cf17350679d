package main

import (
	"fmt"
	"strings"
	"time"
)

// verdict classifies a violation.
type verdict string

const (
	hookTwice      verdict = "hooks run twice"
	objectLost     verdict = "objects lost"
	leftBehind     verdict = "left behind"
	secretLeaked   verdict = "secrets leaked"
	otherViolation verdict = "other violations"
)

// violation describes a violated invariant.
type violation struct {
	verdict verdict
	what    string
}

func (v *violation) Error() string { return string(v.verdict) + ": " + v.what }

func violated(kind verdict, format string, args ...any) *violation {
	return &violation{kind, fmt.Sprintf(format, args...)}
}

// result summarizes a run.
type result struct {
	lifecycles, kills int
	// steps holds the points at which a worker was killed. Step N is the worker's Nth write to the Kubernetes API
	// in an add-on's lifecycle.
	steps map[int]bool
	// counts holds the number of violations of each kind.
	counts map[verdict]int
	// recoveries holds the time from each kill to the worker's next write.
	recoveries []time.Duration
}

// String returns the last line of a run's output.
func (r *result) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d lifecycles, %d kills at %d steps:", r.lifecycles, r.kills, len(r.steps))
	for i, v := range []verdict{hookTwice, objectLost, leftBehind, secretLeaked} {
		if i > 0 {
			b.WriteString(",")
		}
		fmt.Fprintf(&b, " %d %s", r.counts[v], v)
	}
	if n := r.counts[otherViolation]; n > 0 {
		fmt.Fprintf(&b, ", %d %s", n, otherViolation)
	}
	if len(r.recoveries) > 0 {
		fmt.Fprintf(&b, "; working again after %.1f s at most", longest(r.recoveries).Seconds())
	}
	return b.String()
}

func longest(all []time.Duration) (most time.Duration) {
	for _, d := range all {
		most = max(most, d)
	}
	return most
}
