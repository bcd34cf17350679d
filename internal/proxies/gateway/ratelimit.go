package gateway

import (
	"cmp"
	"math"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/pacing"
)

const (
	// A reset beyond epochFrom is a Unix time in seconds, and one beyond a thousand times that in milliseconds.
	epochFrom = 1e8
	// maxReset bounds the wait that a rate limit header can ask for.
	maxReset = time.Hour
)

// rateLimitItem finds the parameters of the combined RateLimit field, in the spellings of the IETF drafts 7 and later.
var rateLimitItem = regexp.MustCompile(`\b(r|remaining|t|reset)=(\d+)`)

// outcomeOf returns what a response of the site says about its limits. The reset of a rate limit header counts if no
// request remains: for up to an hour on a refusal, and 2 minutes on a served response.
func outcomeOf(h *http1.Head, matchesRule bool) pacing.Outcome {
	o := pacing.Outcome{Status: h.Status, Rule: matchesRule}
	o.Remaining, o.Reset = allowanceOf(h)

	if !o.Refused() {
		return o
	}

	o.Wait = client.RetryAfter(&http.Response{StatusCode: h.Status, Header: http.Header{"Retry-After": {h.Get("Retry-After")}, "Date": {h.Get("Date")}}})
	if o.Wait == 0 && o.Remaining == 0 {
		o.Wait = o.Reset
	}

	return o
}

// allowanceOf returns how many more requests a site will serve within which time. The time is 0 if it has not said.
func allowanceOf(h *http1.Head) (remaining int, reset time.Duration) {
	var remainingText, resetText string

	for _, f := range h.Fields {
		switch {
		case f.Is("RateLimit-Remaining"), f.Is("X-RateLimit-Remaining"), f.Is("X-Rate-Limit-Remaining"):
			remainingText = f.Value
		case f.Is("RateLimit-Reset"), f.Is("X-RateLimit-Reset"), f.Is("X-Rate-Limit-Reset"):
			resetText = f.Value
		case f.Is("RateLimit"):
			first, _, _ := strings.Cut(f.Value, `,"`)
			for _, item := range rateLimitItem.FindAllStringSubmatch(first, 2) {
				if item[1] == "r" || item[1] == "remaining" {
					remainingText = item[2]
				} else {
					resetText = item[2]
				}
			}
		}
	}

	// A cached response has the allowance of another time and client (draft-ietf-httpapi-ratelimit-headers, "Caching").
	if resetText == "" || isCached(h) {
		return 0, 0
	}

	// Some sites send only the reset, and only with a refusal.
	count, err := strconv.ParseFloat(remainingText, 64)
	if err != nil && (remainingText != "" || h.Status < http.StatusBadRequest) || count < 0 || math.IsNaN(count) {
		return 0, 0
	}

	return int(min(count, math.MaxInt32)), untilReset(resetText, h.Get("Date"))
}

// isCached reports whether a cache has served the response without asking the site.
func isCached(h *http1.Head) bool {
	age := h.Get("Age")

	return age != "" && age != "0"
}

// untilReset parses a reset, which is a number of seconds or a time. The site's own clock counts if it has sent a date.
func untilReset(text, date string) time.Duration {
	sent, _ := http.ParseTime(date)
	now := cmp.Or(sent, time.Now())

	seconds, err := strconv.ParseFloat(text, 64)

	switch {
	case err != nil:
		at, _ := time.Parse(time.RFC3339, text)
		asDate, _ := http.ParseTime(text)
		seconds = cmp.Or(at, asDate).Sub(now).Seconds()
	case seconds > 1000*epochFrom:
		seconds = seconds/1000 - float64(now.Unix())
	case seconds > epochFrom:
		seconds -= float64(now.Unix())
	}

	if !(seconds > 0) {
		return 0
	}

	return time.Duration(min(seconds, maxReset.Seconds()) * float64(time.Second))
}
