package gateway

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestSpentCredentialHoldsUpNoOther(t *testing.T) {
	for _, header := range []string{"Authorization", "Cookie"} {
		for _, status := range []int{http.StatusForbidden, http.StatusTooManyRequests} {
			for _, proxies := range []int{1, 3, 10} {
				t.Run(fmt.Sprint(header, status, proxies), func(t *testing.T) {
					inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
						used := map[string]int{}
						reset := time.Now().Add(time.Hour)

						s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
							key := r.Header.Get(header)
							used[key]++
							w.Header().Set("X-RateLimit-Remaining", fmt.Sprint(max(20-used[key], 0)))
							w.Header().Set("X-RateLimit-Reset", fmt.Sprint(reset.Unix()))

							if used[key] > 20 {
								w.WriteHeader(status)
							}
						}, tenProxies[:proxies]...)

						for key, login := range []string{anyProxy, anyProxy, "any:roomy-token", anyProxy} {
							for page := range 21 {
								got, took := s.getWith(login, fmt.Sprint("repos/", page), fmt.Sprint(header, ": ", key))
								equal(t, fmt.Sprint("page ", page, " with key ", key, " is served: ", got), got == "ok", page < 20)
								expectBetween(t, "time", took, 0, promptly)
							}
						}

						equal(t, "cooldowns", s.cooldowns(tenProxies[:proxies]...), nil)
					})
				})
			}
		}
	}
}

func TestFindingNamesTheLimitedPathAndKey(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
			if strings.HasPrefix(r.URL.Path, "/api/search") {
				w.Header().Set("Retry-After", "3600")
				w.WriteHeader(http.StatusTooManyRequests)
			}
		}, "a", "b", "c")

		for _, step := range [][2]string{{"api/items/1", "ok"}, {"api/search/S3cr3t/x?q=1", "429"}, {"api/items/2", "ok"}} {
			got, took := s.getWith(anyProxy, step[0], "Authorization: Bearer k")
			equal(t, step[0], got, step[1])
			expectBetween(t, "time", took, 0, promptly)
		}

		time.Sleep(2 * publishEvery)

		want := fmt.Sprintf("all under /api/search, all with the key whose SHA-256 begins with %.2x;", sha256.Sum256([]byte("Bearer k")))
		if notes := strings.Join(s.site("shop.example").Notes(), "\n"); !strings.Contains(notes, want) {
			t.Errorf("notes = %q, want %q in them", notes, want)
		}
	})
}

func TestClosedDirectoryBansNoProxy(t *testing.T) {
	t.Run("with controls", func(t *testing.T) { crawlWithClosedImages(t, "") })
	t.Run("without", func(t *testing.T) { crawlWithClosedImages(t, "targets: [{target: shop.example, replay: false}]") })
}

func crawlWithClosedImages(t *testing.T, targets string) {
	inVirtualTime(t, targets, func(t *testing.T, s *virtualSite) {
		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
			if strings.HasPrefix(r.URL.Path, "/media") {
				w.WriteHeader(http.StatusForbidden)
			} else {
				time.Sleep(4 * roundTrip)
			}
		}, tenProxies...)

		var (
			clients sync.WaitGroup
			next    atomic.Int32
		)

		for range 8 {
			clients.Go(func() {
				for n := next.Add(1); n <= 400; n = next.Add(1) {
					if n%4 == 0 {
						equal(t, "length of a page", len(s.get(anyProxy, fmt.Sprint("pages/", n))), 1)
					} else {
						equal(t, "an image", s.get(anyProxy, fmt.Sprint("media/", n, ".jpg")), "403")
					}
				}
			})
		}

		clients.Wait()
		equal(t, "cooldowns", s.cooldowns(tenProxies...), nil)
		expectBetween(t, "requests", len(s.takeVisits()), 400, 480)
	})
}
