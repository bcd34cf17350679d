package server

import (
	"context"
	"time"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/probe"
	"example.com/fairlead/internal/proxies/probe/probestate"
	"example.com/fairlead/internal/proxies/traffic"
)

// failureProbeEvery bounds the probes that a dead site causes, because its requests fail through healthy proxies too.
const failureProbeEvery = 5 * time.Minute

// probeFailing requests a probe of the metered proxies through which a gateway's requests failed. Gateways report only
// failures to connect, so a rejected login or a broken upstream would otherwise wait for the next routine probe.
func (s *server) probeFailing(ctx context.Context, samples []traffic.Sample) {
	ctx, cancel := context.WithTimeout(ctx, probeRequestTimeout)
	defer cancel()
	metered := map[string]bool{}
	for _, pool := range s.fleet.Pools(nil) {
		check := pool.Spec.Template.Spec.HealthCheck
		metered[pool.Namespace+"/"+pool.Name] = probe.IsMetered(pool) && (check == nil || check.Interval == nil)
	}
	for i := range samples {
		if sample := &samples[i]; sample.Failed > 0 || sample.TunnelsFailed > 0 {
			p := s.fleet.ByKey(sample.Proxy)
			if p != nil && metered[poolKeyOf(p)] && !s.probeRequestedRecently(p) && ctx.Err() == nil {
				s.requestProbe(ctx, string(p.UID))
			}
		}
	}
}

func (s *server) probeRequestedRecently(p *crawl.Proxy) bool {
	at, err := time.Parse(time.RFC3339, p.Annotations[probestate.AnnotationRequested])
	return err == nil && s.Clock.Since(at) < failureProbeEvery
}
