//go:build soak

package crawl

import (
	"io"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"
)

// shop is the site of a case. It serves the pages /1, /2 and so on.
type shop struct {
	latency  time.Duration
	pageSize int
	limiter  func() rule

	mu        sync.Mutex
	shared    rule
	addresses map[netip.Addr]*customer
	counts    shopCounts
}

// customer is the shop's record of one source address.
type customer struct {
	limit      rule
	inProgress int
}

// shopCounts counts the requests that a shop has received.
type shopCounts struct{ served, refused int }

func newShop(c crawlCase) *shop {
	return &shop{latency: c.latency, pageSize: c.pageSize, limiter: c.limiter, shared: c.shared(), addresses: map[netip.Addr]*customer{}}
}

func (s *shop) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	source := netip.MustParseAddrPort(r.RemoteAddr).Addr()
	page, _ := strconv.Atoi(strings.TrimPrefix(r.URL.Path, "/"))

	w.Header().Set("Content-Type", "text/html")

	status := s.admit(arrival{source: source, page: page, response: w.Header()})
	if status != http.StatusOK {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, pageHead)

		return
	}

	// Latencies vary by a quarter, so that requests do not move in step. They depend only on the page, so that
	// every crawl has the same work to do.
	factor := 0.75 + rand.New(rand.NewPCG(0, uint64(page))).Float64()/2
	time.Sleep(time.Duration(factor * float64(s.latency)))
	s.finish(source)

	w.Header().Set("Content-Length", strconv.Itoa(s.pageSize))
	_, _ = io.WriteString(w, pageHead+strings.Repeat("x", s.pageSize-len(pageHead)))
}

// admit counts a request, and returns the status of its response.
func (s *shop) admit(a arrival) int {
	s.mu.Lock()
	defer s.mu.Unlock()

	c := s.addresses[a.source]
	if c == nil {
		c = &customer{limit: s.limiter()}
		s.addresses[a.source] = c
	}

	a.now = time.Now()
	a.inProgress = c.inProgress

	for _, decide := range []rule{s.shared, c.limit} {
		if status := decide(a); status != http.StatusOK {
			s.counts.refused++

			return status
		}
	}

	s.counts.served++
	c.inProgress++

	return http.StatusOK
}

func (s *shop) finish(source netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.addresses[source].inProgress--
}

func (s *shop) received() shopCounts {
	s.mu.Lock()
	defer s.mu.Unlock()

	return s.counts
}
