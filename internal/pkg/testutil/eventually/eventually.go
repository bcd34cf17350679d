// Package eventually polls for a condition in tests, and fails the test on timeout.
package eventually

import (
	"testing"
	"time"
)

const (
	defaultTimeout = time.Minute
	// Polling slows down during a long wait, to leave the CPU to the servers being polled.
	minInterval, maxInterval = 10 * time.Millisecond, 250 * time.Millisecond
	// A slow check, such as one that runs a command, is followed by a longer pause, up to this limit.
	maxBackoff = time.Second
)

// Until waits up to a minute for `ok` to return true. `what` describes the condition in the failure message.
func Until(tb testing.TB, what string, ok func() bool) {
	tb.Helper()
	Within(tb, what, defaultTimeout, ok)
}

// Within is Until with a custom timeout.
func Within(tb testing.TB, what string, within time.Duration, ok func() bool) {
	tb.Helper()
	Sees(tb, what, within, func() (bool, string) { return ok(), "" })
}

// Sees is like Within, and reports the last observed value on timeout.
func Sees(tb testing.TB, what string, within time.Duration, ok func() (done bool, seen string)) {
	tb.Helper()
	for start := time.Now(); ; {
		polled := time.Now()
		done, seen := ok()
		switch {
		case done:
			return
		case time.Since(start) < within:
			time.Sleep(max(min(minInterval+time.Since(start)/10, maxInterval), min(4*time.Since(polled), maxBackoff)))
		case seen == "":
			tb.Fatalf("not within %s: %s", within, what)
		default:
			tb.Fatalf("not within %s: %s; last seen: %s", within, what, seen)
		}
	}
}
