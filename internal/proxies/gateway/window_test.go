package gateway

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"
)

// Addresses use up their allowances one by one, so a block can begin with a short pause and one more response. That
// response is no measurement of the site's rate.
func TestLastResponseBeforeABlockDoesNotSetTheRate(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		var (
			mu     sync.Mutex
			served int
			opens  time.Time
		)

		pauseAfter := map[int]time.Duration{100: time.Second, 101: 50 * time.Second}

		s.addProxies(10, func(w http.ResponseWriter, _ *http.Request, _ string) {
			mu.Lock()
			defer mu.Unlock()

			if time.Now().Before(opens) {
				w.WriteHeader(http.StatusTooManyRequests)

				return
			}

			served++
			opens = time.Now().Add(pauseAfter[served])
		}, "a")

		began := time.Now()

		for page := range 130 {
			s.expect(anyProxy, fmt.Sprint(shop, page), "a")
		}

		if took := time.Since(began); took > 3*time.Minute {
			t.Errorf("the crawl took %s, want at most 3 minutes", took)
		}
	})
}
