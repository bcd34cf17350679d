package gateway

import (
	"context"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/gateway/retry"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/pacing"
	"example.com/fairlead/internal/proxies/traffic"
)

// cooldown closes an address to a whole host, for every client. It is a ban unless `until` is set.
type cooldown struct {
	slot  *slots.Slot
	rule  int
	until time.Time
}

// reportAddress starts a cooldown if a refusal has shown that its address is banned, or must wait for long. If the
// request's key or path may explain the refusal, another address must first be served.
func (x *exchange) reportAddress(ctx context.Context, r *response, o pacing.Outcome, concern pacing.Concern, earlyTrial bool) {
	// A cooldown moves a session, whose next request would take its login to a second address. Only a lasting ban page is
	// worth that.
	keepsSession := x.facts.TiedToAddress() && (concern != pacing.Ban || !o.Rule)
	c := cooldown{slot: r.Slot, rule: r.rule}
	general := x.held.Key == 0 && x.held.Cookie == 0 && endpointOf(x.target.path) == "/"

	switch {
	case keepsSession || r.Proxy.Rotating || earlyTrial:
		return
	case concern == pacing.Ban, r.Trial && concern != pacing.Page && r.result == traffic.Banned:
		general = r.Trial || x.facts.Control || x.facts.TiedToAddress()
	case o.Wait >= retry.LongWait && concern == pacing.Limit:
		// A wait that the client cannot sit out may concern only some pages. With every address closed, no trial could show that.
		general = general && (x.rules.PauseSite || o.Wait <= x.maxWait())
		c.until = time.Now().Add(o.Wait)
	default:
		return
	}

	if general {
		x.startCooldown(ctx, c)
	} else {
		x.cooldowns = append(x.cooldowns, c)
	}
}

func (f *failover) startCooldown(ctx context.Context, c cooldown) {
	if c.until.IsZero() {
		f.options.Log.WarnContext(ctx, "a target has banned a proxy", "target", f.target.host, "proxy", c.slot.Proxy.Name, "rule", c.rule)
		f.report(ctx, c.slot, client.Report{Result: client.Banned})
	} else if left := time.Until(c.until).Round(time.Second); left > 0 {
		f.report(ctx, c.slot, client.Report{Result: client.RateLimited, RetryAfter: left})
	}
}
