package gateway

import (
	"context"
	"net/http"

	"example.com/fairlead/api/client"
)

// A request in plain mode bypasses the policy for refusals: it takes no turn from the pacer (see acquire), and its response
// goes to deliverPlain. The broker still applies rotation, sessions, cooldowns and the user's limits.

// inPlainMode reports whether the user name or the site's settings select plain mode.
func (p *peer) inPlainMode() bool { return p.login.plain || p.rules.Plain }

// deliverPlain passes on a response of the site, whatever its status. Only the user's ban rules judge it.
func (x *exchange) deliverPlain(ctx context.Context, r *response) {
	x.recordSuccess(ctx, r)

	// An error status must not steer later requests away from the proxy.
	r.outcome.ClientError = true

	switch {
	case x.afterRedirect: // blameRedirects starts the cooldown of the proxy that was sent to this ban page
	case r.rule > 0:
		x.startCooldown(ctx, cooldown{slot: r.Slot, rule: r.rule})
	case r.Trial && r.head.Status < http.StatusBadRequest:
		x.report(ctx, r.Slot, client.Report{Result: client.OK})
	}
}
