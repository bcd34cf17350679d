package gateway

import "time"

// tunnelEndTimeout allows for a tunnel's pause before its last request, the response, and the silence that follows.
const tunnelEndTimeout = 6 * time.Second

// drain returns once all connections have ended. It calls abort if they take too long.
func (g *Gateway) drain(abort func()) {
	g.draining.Store(true)

	// Ending a tunnel can cut a response that pauses, so it is only an alternative to the abort.
	limit := g.options.ShutdownGrace
	if g.options.ShutdownDelay > 0 {
		defer time.AfterFunc(limit, g.slots.EndTunnels).Stop()

		limit += max(tunnelEndTimeout, g.options.ShutdownDelay)
	}

	g.slots.Drain(limit)
	defer time.AfterFunc(limit, abort).Stop()

	// Closing an idle connection loses a request that is on its way. During the delay, a busy client instead gets a
	// response with "Connection: close".
	defer time.AfterFunc(g.options.ShutdownDelay, func() { g.closePeers(func(p *peer) bool { return p.idle.Load() }) }).Stop()

	g.serving.Wait()
}
