package gateway

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestNextPlaceInAFullPoolGoesToTheTokenThatHoldsTheFewest(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		var requests atomic.Int64

		// A page takes a second on average. Equal times would free all places at the same instant.
		s.addProxies(4, func(http.ResponseWriter, *http.Request, string) {
			time.Sleep(time.Duration(700+requests.Add(1)*137%500) * time.Millisecond)
		}, "a")

		var crawlers sync.WaitGroup

		until := time.Now().Add(40 * time.Second)

		for token, connections := range map[string]int{"crawler": 30, "operator": 3} {
			for range connections {
				crawlers.Go(func() {
					for time.Now().Before(until) {
						equal(t, "page", s.get("any:"+token+"-token", token), "a")
					}
				})
			}
		}

		crawlers.Wait()

		pages := map[string]int{}

		for _, v := range s.takeVisits() {
			if v.at.Before(until) {
				pages[v.path]++
			}
		}

		// Each token has two of the four places.
		expectBetween(t, "pages of the token with 3 connections", pages["/operator"], 70, 90)
		expectBetween(t, "pages of the token with 30 connections", pages["/crawler"], 70, 90)
	})
}

func TestProxyThatFinishesNoRequestGetsNoMore(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		var stalling atomic.Bool

		s.addProxies(50, func(w http.ResponseWriter, r *http.Request, proxy string) {
			if proxy == "a" && stalling.Load() {
				check(http.NewResponseController(w).Flush())
				<-r.Context().Done()
			}
		}, "a", "b")
		s.crawl(3 * time.Second)
		stalling.Store(true)
		s.takeVisits()

		// The requests come at a fixed rate, and the stalled ones never end.
		for range 20 {
			conn := s.write(anyProxy, http.MethodGet, shop, "\r\n")
			go func() { _, _ = io.Copy(io.Discard, conn) }()

			time.Sleep(2 * time.Second)
		}

		equal(t, "requests through b", len(slices.DeleteFunc(s.takeVisits(), func(v visit) bool { return v.proxy == "a" })), 19)
	})
}

func TestRequestsQueueForAVendorsConnections(t *testing.T) {
	const allowed = 2

	var open, refused atomic.Int32

	full := make(chan struct{})
	s := newSite(t, "", func(w http.ResponseWriter, _ *http.Request, _ string) {
		<-full
		w.Header().Set("Connection", "close")
	})
	release := sync.OnceFunc(func() { close(full) })
	t.Cleanup(release)

	tunnel := tunnelHandler(s.server.Listener.Addr().String(), "127.0.0.5", new(atomic.Int32))
	s.add("vendor", serveRaw(t, func(r rawRequest) string {
		defer open.Add(-1)

		if open.Add(1) > allowed {
			refused.Add(1)

			return page(http.StatusTooManyRequests, "")
		}

		return tunnel(r)
	}), 20)

	var crawlers sync.WaitGroup

	for range 4 * allowed {
		crawlers.Go(func() {
			equal(t, "response", fetch(s.client("http", "intercept,name=vendor"), http.MethodPost, secureShop, 1), []string{"200 ns/vendor"})
		})
	}

	eventually.Until(t, "the vendor refuses a connection", func() bool { return refused.Load() > 0 })
	release()
	crawlers.Wait()
	equal(t, "cooldowns", s.cooldowns("vendor"), nil)
}

func TestMaxConcurrentDoesNotCutAResponseThatPauses(t *testing.T) {
	const half = 5000

	resume := make(chan struct{})
	s := newSite(t, "targets: [{target: example.com, maxConcurrent: 1}]", func(w http.ResponseWriter, r *http.Request, proxy string) {
		if r.URL.Path != "/pausing" {
			nameProxy(w, r, proxy)

			return
		}

		w.Header().Set("Content-Length", fmt.Sprint(2*half))
		must(w.Write(make([]byte, half)))
		check(http.NewResponseController(w).Flush())

		select {
		case <-resume:
			_, _ = w.Write(make([]byte, half))
		case <-r.Context().Done():
		}
	})

	tunnel := s.openOpaque(anyProxy)
	must(io.WriteString(tunnel, "GET /pausing HTTP/1.1\r\nHost: example.com\r\n\r\n"))
	body := must(http.ReadResponse(tunnel.reader, nil)).Body
	must(io.ReadFull(body, make([]byte, half)))

	// Another request takes the place of the silent tunnel.
	s.clock.Step(6 * time.Second)
	equal(t, "the other request", fetchPages(s.client("http", "intercept"), "other", 1), []string{"200"})
	close(resume)

	if rest, err := io.ReadAll(body); len(rest) != half || err != nil {
		t.Errorf("after the pause, got %d bytes and the error %v, want %d bytes", len(rest), err, half)
	}
}
