package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/pacing"
)

func TestRateLimitHeadersAreRead(t *testing.T) {
	const date = "Date: Tue, 14 Nov 2023 22:13:20 GMT\n" // 1700000000

	allowance := func(remaining int, reset time.Duration) pacing.Outcome {
		return pacing.Outcome{Status: http.StatusOK, Remaining: remaining, Reset: reset}
	}
	usedUp := pacing.Outcome{Status: http.StatusForbidden, Wait: 30 * time.Second, Reset: 30 * time.Second}
	nothing := pacing.Outcome{Status: http.StatusOK}

	for fields, want := range map[string]pacing.Outcome{
		"Retry-After: 7": {Status: http.StatusTooManyRequests, Wait: 7 * time.Second},
		date + "Retry-After: Tue, 14 Nov 2023 22:13:50 GMT":           {Status: http.StatusServiceUnavailable, Wait: 30 * time.Second},
		"Retry-After: 7\nRateLimit-Remaining: 0\nRateLimit-Reset: 30": {Status: http.StatusTooManyRequests, Wait: 7 * time.Second, Reset: 30 * time.Second},
		"Retry-After: 8":    nothing,
		"Retry-After: soon": {Status: http.StatusTooManyRequests},

		"RateLimit-Remaining: 5\nRateLimit-Reset: 30":                              allowance(5, 30*time.Second),
		"x-ratelimit-remaining: 5.0\nx-ratelimit-reset: 1.5":                       allowance(5, 1500*time.Millisecond),
		"RateLimit: limit=100, remaining=5, reset=30":                              allowance(5, 30*time.Second),
		`RateLimit: "default";r=5;t=30`:                                            allowance(5, 30*time.Second),
		`RateLimit: "minute";r=5;t=30, "day";r=900;t=3000`:                         allowance(5, 30*time.Second),
		"RateLimit-Remaining: 5\nRateLimit-Reset: 86400":                           allowance(5, time.Hour),
		date + "X-RateLimit-Remaining: 0\nX-RateLimit-Reset: 1700000030":           usedUp,
		date + "X-Rate-Limit-Remaining: 0\nX-Rate-Limit-Reset: 1700000030000":      usedUp,
		date + "X-RateLimit-Remaining: 0\nX-RateLimit-Reset: 2023-11-14T22:13:50Z": usedUp,
		date + "X-RateLimit-Reset: Tue, 14 Nov 2023 22:13:50 GMT":                  usedUp,
		"X-RateLimit-Reset: 30":                                                    usedUp,
		"X-RateLimit-Remaining: 9\nX-RateLimit-Reset: 30":                          {Status: http.StatusForbidden, Remaining: 9, Reset: 30 * time.Second},

		"X-RateLimit-Reset: 31":                                          nothing,
		"X-RateLimit-Remaining: 5":                                       nothing,
		"X-RateLimit-Remaining: -1\nX-RateLimit-Reset: 30":               nothing,
		"X-RateLimit-Remaining: NaN\nX-RateLimit-Reset: 30":              nothing,
		"X-RateLimit-Remaining: 0\nX-RateLimit-Reset: NaN":               nothing,
		"X-RateLimit-Remaining: 0\nX-RateLimit-Reset: later":             nothing,
		date + "X-RateLimit-Remaining: 0\nX-RateLimit-Reset: 1699999999": nothing,
	} {
		head := http1.Head{Status: want.Status}

		for line := range strings.SplitSeq(fields, "\n") {
			name, value, _ := strings.Cut(line, ": ")
			head.Fields = append(head.Fields, http1.Field{Name: name, Value: value})
		}

		equal(t, fmt.Sprintf("outcome of %q", fields), outcomeOf(&head, false), want)
	}
}
