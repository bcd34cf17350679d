package gateway

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/internal/pkg/expiry"
)

// Certificates returns the certificates that the gateway currently presents to its clients.
func (o *Options) Certificates() (all []expiry.Certificate) {
	if o.Authority != nil {
		all = expiry.GatewayCA.Of(o.Authority.Chain())
	}
	if o.TLS != nil && o.TLS.GetCertificate != nil {
		if current, err := o.TLS.GetCertificate(nil); err == nil {
			all = append(all, expiry.GatewayTLS.Of(current.Certificate)...)
		}
	}
	return all
}

// WarnOfExpiry logs each certificate that is due: once a day, and when it expires. It runs until ctx is canceled.
func (g *Gateway) WarnOfExpiry(ctx context.Context) {
	next := map[string]time.Time{}
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		now := time.Now()
		for _, c := range g.options.Certificates() {
			if !c.Due(now) || now.Before(next[c.Name]) {
				continue
			}
			g.options.Log.WarnContext(ctx, c.Describe(now), "remedy", c.Remedy)
			next[c.Name] = now.Add(24 * time.Hour)
			if c.NotAfter.After(now) && c.NotAfter.Before(next[c.Name]) {
				next[c.Name] = c.NotAfter
			}
		}
	}, 10*time.Second)
}

// logFailedIntercept logs why a client ended the TLS handshake of an intercepted tunnel.
func (p *peer) logFailedIntercept(ctx context.Context, host string, err error) {
	now := time.Now()
	for _, ca := range expiry.GatewayCA.Of(p.options.Authority.Chain()) {
		if now.After(ca.NotAfter) {
			p.options.Log.WarnContext(ctx, "TLS handshake with an intercepted client failed: "+ca.Describe(now), "target", host, "error", err, "remedy", ca.Remedy)
			return
		}
	}
	p.options.Log.InfoContext(ctx, "TLS handshake with an intercepted client failed; check that it trusts the gateway's CA",
		"target", host, "error", err, "otherwise", p.tunnelAdvice())
}
