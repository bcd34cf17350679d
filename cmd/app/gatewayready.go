package app

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"k8s.io/utils/clock"

	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/proxies/gateway"
)

// apiCheckTimeout is below the timeout of the chart's readiness probe.
const apiCheckTimeout = 2 * time.Second

// gatewayReadiness serves a gateway's /readyz.
//
// A new gateway knows no token, so it can serve nothing until it reaches the API. It is not ready until then, and a
// rollout therefore retains its predecessor, which can. After the grace period, the predecessor cannot serve either.
//
// A ready gateway stays ready: during an outage it serves what it can, and a 503 that gives the reason helps the other
// clients more than a refused connection.
type gatewayReadiness struct {
	url      string
	client   *http.Client
	clock    clock.PassiveClock
	deadline time.Time
	ready    atomic.Bool
}

func newGatewayReadiness(o gateway.Options) *gatewayReadiness {
	return &gatewayReadiness{
		url:      strings.TrimRight(o.APIURL, "/") + "/readyz",
		client:   &http.Client{Transport: fileutil.APITransport(&http.Transport{DisableKeepAlives: true}), Timeout: apiCheckTimeout},
		clock:    o.Clock,
		deadline: o.Clock.Now().Add(o.Grace),
	}
}

func (g *gatewayReadiness) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !g.ready.Load() && g.clock.Now().Before(g.deadline) {
		if err := g.checkAPI(r.Context()); err != nil {
			http.Error(w, "waiting for the API: "+err.Error(), http.StatusServiceUnavailable)

			return
		}
	}

	g.ready.Store(true)

	_, _ = fmt.Fprintln(w, "ok")
}

func (g *gatewayReadiness) checkAPI(ctx context.Context) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, g.url, nil)
	if err != nil {
		return err
	}

	response, err := g.client.Do(request)
	if err != nil {
		return err
	}

	_ = response.Body.Close()

	// An ingress that exposes only /v1 answers 404, which must not delay every start.
	if response.StatusCode >= http.StatusInternalServerError {
		return fmt.Errorf("its /readyz returned HTTP %d", response.StatusCode)
	}

	return nil
}
