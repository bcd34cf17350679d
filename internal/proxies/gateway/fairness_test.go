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

// countPages crawls for the given time with several clients, and returns the number of pages.
func (s *virtualSite) countPages(d time.Duration, clients int, header string) int32 {
	var (
		running sync.WaitGroup
		pages   atomic.Int32
	)

	until := time.Now().Add(d)

	for range clients {
		running.Go(func() {
			for time.Now().Before(until) {
				if got, _ := s.getWith(anyProxy, fmt.Sprint(pages.Load()), header); got == "ok" && time.Now().Before(until) {
					pages.Add(1)
				}
			}
		})
	}

	running.Wait()

	return pages.Load()
}

func servesSlowly(http.ResponseWriter, *http.Request, string) { time.Sleep(time.Second) }

func TestVendorsLimitForOneHostSlowsNoOther(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.add("vendor", s.serve(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodConnect {
				w.WriteHeader(http.StatusTooManyRequests)

				return
			}

			time.Sleep(time.Second)
			must(w.Write([]byte("v")))
		}), 100, func(p *crawl.Proxy) { p.Spec.Rotating = true })

		for range 4 {
			s.write(anyProxy, http.MethodConnect, "throttled.example:443", "\r\n")
		}

		time.Sleep(time.Second)
		expectBetween(t, "pages of the other host", s.countPages(20*time.Second, 20, "Accept: */*"), 320, 400)
	})
}
