package gateway

import (
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/reservation"
)

func TestRefusalIncludesTheAPIsExplanation(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, "")
		w.stub("a", 10)
		g := &linked{}
		api := httputil.NewSingleHostReverseProxy(must(url.Parse(w.gateway.options.APIURL)))
		api.ErrorHandler = func(http.ResponseWriter, *http.Request, error) {}
		api.Transport = w.network.transport(t)

		var heartbeats atomic.Int32
		front := w.serve(func(rw http.ResponseWriter, r *http.Request) {
			if r.URL.Path == reservation.PathHeartbeat {
				heartbeats.Add(1)
			}

			if !g.cut.Load() {
				api.ServeHTTP(rw, r)
				return
			}
			rw.WriteHeader(http.StatusServiceUnavailable)
			_, _ = io.WriteString(rw, `{"error": "unavailable", "message": "lease store unavailable: the disk is full"}`)
		})
		g.testEnv = w.replica(func(o *Options) {
			o.APIURL = front
			o.Wait = time.Second
		})
		g.expect(anyProxy, shop, "a")
		// A heartbeat shows that the gateway has handled the response to the previous one.
		awaitResponse := func(what string) {
			before := heartbeats.Load()
			eventually.Until(t, what, func() bool { return heartbeats.Load() > before+1 })
		}
		awaitResponse("the gateway has its grace period")
		g.cut.Store(true)
		awaitResponse("the gateway has noticed the outage")
		w.clock.Step(time.Hour)
		g.expectRefusal(anyProxy, shop, "api_unavailable: fairlead gateway: the lease API is unavailable, and --gateway-grace has passed; "+
			"the API reports: lease store unavailable: the disk is full")
	})
}
