package server

import (
	"context"
	"sync"
	"time"

	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/proxies/probe/probestate"
)

const (
	// probeRequestWindow and maxProbeRequests limit the Kubernetes writes that client reports can cause. In
	// each window, a probe is requested at most once per proxy, and for at most maxProbeRequests proxies.
	probeRequestWindow = 5 * time.Second
	maxProbeRequests   = 100
	// probeRequestTimeout is short because the reporting client is waiting to retry.
	probeRequestTimeout = time.Second
)

// requestProbe triggers a probe of a proxy that a client reported as unreachable. If the probe cannot be requested,
// the error is only logged: the lease engine already hides the proxy from that client, and the scheduled probes
// still run.
func (s *server) requestProbe(ctx context.Context, uid string) {
	ctx, cancel := context.WithTimeout(ctx, probeRequestTimeout)
	defer cancel()
	p, now := s.fleet.Get(uid), s.Clock.Now()
	if p == nil || !s.probeRequests.allow(uid, now) {
		return
	}
	if err := probestate.RequestProbe(ctx, s.Objects, p, now); err != nil {
		s.Log.WarnContext(ctx, "cannot request a probe", "error", err, "requestID", httpapi.RequestID(ctx))
	}
}

// probeRequests rate-limits requestProbe.
type probeRequests struct {
	mu    sync.Mutex
	until time.Time
	uids  map[string]bool
}

func (p *probeRequests) allow(uid string, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !now.Before(p.until) {
		p.until, p.uids = now.Add(probeRequestWindow), map[string]bool{}
	}
	if p.uids[uid] || len(p.uids) >= maxProbeRequests {
		return false
	}
	p.uids[uid] = true
	return true
}
