package gateway

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// lostWithACookie crawls with four clients that have no control, and returns how many pages they did not get.
func (s *virtualSite) lostWithACookie(pages int32) int32 {
	var (
		clients    sync.WaitGroup
		next, lost atomic.Int32
	)

	for range 4 {
		time.Sleep(7 * time.Millisecond)
		clients.Go(func() {
			for n := next.Add(1); n <= pages; n = next.Add(1) {
				if got, _ := s.getWith(anyProxy, fmt.Sprint("items/", n), "Cookie: visitor=1"); got != "ok" {
					lost.Add(1)
				}

				time.Sleep(time.Second)
			}
		})
	}

	clients.Wait()

	return lost.Load()
}

func TestBannedHalfOfAPoolDoesNotPauseTheOtherHalf(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		started := time.Now()

		s.addProxies(20, func(w http.ResponseWriter, _ *http.Request, proxy string) {
			time.Sleep(time.Second)

			if proxy <= "e" && time.Since(started) >= 15*time.Second {
				w.WriteHeader(http.StatusForbidden)
			}
		}, tenProxies...)

		equal(t, "lost pages", s.lostWithACookie(200), 0)
		expectBetween(t, "time", time.Since(started), 0, 6*time.Minute)
	})
}

func TestLongOutageIsWaitedOutWithoutAControl(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(20, refusesAfter(12, http.StatusServiceUnavailable, 90*time.Second), tenProxies...)
		equal(t, "lost pages", s.lostWithACookie(40), 0)
	})
}

func TestRotatingProxyGetsMoreAttemptsOnceAnExitHasHelped(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		var refusals atomic.Int32

		s.add("a", s.serve(func(w http.ResponseWriter, _ *http.Request) {
			time.Sleep(time.Second)

			if refusals.Add(-1) >= 0 {
				w.WriteHeader(http.StatusForbidden)
			}
		}), 20, func(p *crawl.Proxy) { p.Spec.Rotating = true })

		for _, banned := range []int32{0, 1, 6} {
			refusals.Store(banned)
			equal(t, "body", s.get(anyProxy, fmt.Sprint("search?page=", banned)), "")
		}
	})
}

func TestControlDoesNotOutlastTheClient(t *testing.T) {
	inVirtualTime(t, "targets: [{target: shop.example, perMinute: 20}]", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, refusesAfter(1, http.StatusForbidden, time.Hour), "a", "b", "c")

		for page := range 10 {
			_, took := s.getWith("timeout-8s:crawler-token", fmt.Sprint(page), "Accept: */*")
			expectBetween(t, "time", took, 0, 8*time.Second)
		}
	})
}
