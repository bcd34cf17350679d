package app

import (
	"context"
	"errors"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/activities/provider"
)

const (
	// resumeTimeout limits how long a provider's halted proxies delay the start.
	resumeTimeout  = 30 * time.Second
	resumeInterval = 3 * time.Second
	// apiStartTimeout is how long the gateway's first clients wait for the API. After that, a 503 that gives the
	// reason helps them more.
	apiStartTimeout = time.Minute
)

// ListenEarly opens the gateway's port before Run. Clients then wait in its backlog instead of being refused.
func (c *Combined) ListenEarly(ctx context.Context) error { return c.gateway.listen(ctx) }

func awaitAPI(ctx context.Context, ready <-chan struct{}) {
	select {
	case <-ready:
	case <-ctx.Done():
	case <-time.After(apiStartTimeout):
	}
}

// addResumer restarts the proxies that a reboot of this machine has halted. Their status is still Ready, so they must
// listen before the API leases them or the prober checks them. It then repeats that, because a whole provider halts
// if its shared process is killed, and a sweep needs minutes for a large one.
func (r *runner) addResumer(ctx context.Context) error {
	if err := r.resumeProxies(ctx); err != nil {
		r.log.Warn("cannot restart every halted proxy; retrying", "error", err)
	}
	return r.mgr.Add(anyReplica(func(ctx context.Context) error {
		// A proxy that remains halted gets the error in its status, after the next sweep.
		wait.UntilWithContext(ctx, func(ctx context.Context) { _ = r.resumeProxies(ctx) }, resumeInterval)
		return nil
	}))
}

func (r *runner) resumeProxies(ctx context.Context) (err error) {
	for _, name := range r.registry.Names() {
		p, _ := r.registry.Get(name) // p is nil if the provider was removed meanwhile.
		if local, ok := p.(provider.Resumer); ok {
			ctx, cancel := context.WithTimeout(ctx, resumeTimeout)
			err = errors.Join(err, local.Resume(ctx))
			cancel()
		}
	}
	return err
}
