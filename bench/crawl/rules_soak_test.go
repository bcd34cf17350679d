//go:build soak

package crawl

import (
	"net/http"
	"net/netip"
	"strconv"
	"time"

	"golang.org/x/time/rate"
)

// rule returns the status of the response to a request, and may set its headers. Calls do not overlap.
type rule func(arrival) int

// arrival is a request as the site sees it.
type arrival struct {
	now    time.Time
	source netip.Addr
	page   int
	// inProgress is how many other requests of this address the site is serving.
	inProgress int
	response   http.Header
}

// limitReq is nginx's limit_req with nodelay, which serves one request more than its burst at once.
func limitReq(perSecond rate.Limit, burst, status int) func() rule {
	return func() rule {
		bucket := rate.NewLimiter(perSecond, burst+1)

		return func(a arrival) int { return refuseIf(!bucket.AllowN(a.now, 1), status) }
	}
}

// limitConn is nginx's limit_conn, which counts a connection only while it has a request in progress.
func limitConn(connections int) func() rule {
	return func() rule {
		return func(a arrival) int { return refuseIf(a.inProgress >= connections, http.StatusServiceUnavailable) }
	}
}

// fixedWindow is the limit of GitHub's REST API. A window begins with its first request.
func fixedWindow(requests int, window time.Duration) func() rule {
	return func() rule {
		var (
			reset time.Time
			used  int
		)

		return func(a arrival) int {
			if !a.now.Before(reset) {
				reset = a.now.Add(window).Round(time.Second)
				used = 0
			}

			used++

			a.response.Set("X-RateLimit-Limit", strconv.Itoa(requests))
			a.response.Set("X-RateLimit-Remaining", strconv.Itoa(max(0, requests-used)))
			a.response.Set("X-RateLimit-Reset", strconv.FormatInt(reset.Unix(), 10))

			return refuseIf(used > requests, http.StatusForbidden)
		}
	}
}

// quota serves some pages, and then a Cloudflare challenge for the duration of the block.
func quota(pages int, block time.Duration) func() rule {
	return func() rule {
		var (
			blockedUntil time.Time
			served       int
		)

		return func(a arrival) int {
			if a.now.Before(blockedUntil) {
				a.response.Set("Cf-Mitigated", "challenge")

				return http.StatusForbidden
			}

			served++
			if served%pages == 0 {
				blockedUntil = a.now.Add(block)
			}

			return http.StatusOK
		}
	}
}

// downAfter has one outage, which begins once it has served some pages.
func downAfter(pages int, outage time.Duration) func() rule {
	return func() rule {
		var (
			downUntil time.Time
			requests  int
		)

		return func(a arrival) int {
			if requests == pages {
				downUntil = a.now.Add(outage)
			}

			requests++

			return refuseIf(a.now.Before(downUntil), http.StatusServiceUnavailable)
		}
	}
}

// forbids refuses a run of pages.
func forbids(first, last int) func() rule {
	return func() rule {
		return func(a arrival) int { return refuseIf(first <= a.page && a.page <= last, http.StatusForbidden) }
	}
}

func blocksEveryTenthAddress() rule {
	return func(a arrival) int { return refuseIf(a.source.As4()[3]%10 == 0, http.StatusForbidden) }
}

func servesAll() rule {
	return func(arrival) int { return http.StatusOK }
}

func refuseIf(refused bool, status int) int {
	if refused {
		return status
	}

	return http.StatusOK
}
