package server

import (
	"context"

	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/temporal/wire"
)

// Signaller is the interface through which the API signals a Proxy's workflow that the proxy's leases have
// changed.
type Signaller interface {
	Lease(ctx context.Context, ref wire.ProxyRef) error
}

// Notify forwards a notice from the lease engine to the proxy's workflow. A notice means either that the proxy
// reached its ban limit, or that its last lease has ended. The second kind is forwarded only while the proxy is
// draining. Both kinds are dropped if the Proxy no longer exists.
func (a *API) Notify(ctx context.Context, n lease.Notice) error {
	if p := a.server.fleet.Get(n.Proxy.UID); p == nil || !n.Banned && !draining(p) {
		return nil
	}
	return a.server.Workflows.Lease(ctx, refOf(n.Proxy))
}
