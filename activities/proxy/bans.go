package proxy

import (
	"context"
	"slices"
	"strings"

	"example.com/fairlead/temporal/wire"
)

// CountBans queries Fairlead's API for the number of ban reports for the proxy at in.Address. The count is zero if
// the API does not know the proxy. If the API is unavailable, is too old to count bans, or has a different address
// for the proxy, CountBans returns an *outcome.NotYet, which requests a retry. The caller limits how long the
// retries last.
func (a *Drains) CountBans(ctx context.Context, in wire.BansInput) (wire.Bans, error) {
	proxy, known, err := a.query(ctx, in.Proxy)
	switch at := (wire.Endpoint{Host: proxy.Host, Port: proxy.Port}); {
	case err != nil || !known:
		return wire.Bans{}, err
	case proxy.Bans == nil:
		return wire.Bans{}, notYet("the API at --%s does not count bans: it is older than this worker", FlagAPIURL)
	case at != in.Address:
		return wire.Bans{}, notYet("the API still reports Proxy %s at %s:%d; waiting for %s:%d", in.Proxy, at.Host, at.Port, in.Address.Host, in.Address.Port)
	}
	return wire.Bans{Count: *proxy.Bans, Targets: proxy.banTargets(), Inherited: proxy.InheritedBan}, nil
}

// maxTargetListBytes limits the list of targets that banned a proxy. When the workflow replaces a banned proxy, it
// writes this list, the proxy's address and the ban count to the Proxy's replace annotation. Together they must
// fit in wire.MaxReplaceValue bytes.
const maxTargetListBytes = 120

// banTargets lists the targets for which the proxy is cooling down after a ban.
func (r proxyResponse) banTargets() string {
	var targets []string
	for _, c := range r.Cooldowns {
		if c.Result == "banned" && c.Target != "" {
			targets = append(targets, c.Target)
		}
	}
	slices.Sort(targets)
	list := strings.Join(targets, ", ")
	if len(list) > maxTargetListBytes {
		return strings.ToValidUTF8(list[:maxTargetListBytes], "") + "..."
	}
	return list
}
