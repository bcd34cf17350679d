package gateway

import (
	"context"
	"net/http"

	"example.com/fairlead/internal/proxies/traffic"
)

// After two timeouts in a row, a session's requests avoid its proxy. The first of them to end decides: if another proxy has
// served it, the session moves there, and otherwise the session returns to its own. Slow pages may have caused the
// timeouts, and the site may accept the session's login from no other address.

// avoidFailingProxy makes a session's request try another proxy, if its own keeps timing out.
func (f *failover) avoidFailingProxy() {
	if f.facts.Session {
		f.facts.Avoid = f.slots.FailingProxy(f.slotRequest())
	}
}

// endAvoidance decides about the session, unless that has been done. served is the attempt that was served, or nil.
// replied is as for moveIfDetoured.
func (f *failover) endAvoidance(ctx context.Context, served *attempt, replied bool) {
	uid := f.facts.Avoid
	f.facts.Avoid = ""

	switch {
	case uid == "" || f.slots.FailingProxy(f.slotRequest()) != uid:
	case served != nil:
		f.moveIfDetoured(ctx, served, replied)
	default:
		f.slots.Excuse(uid, f.target.host)
	}
}

// judgeAvoidance calls endAvoidance for a request that has made its attempts. If its page is still arriving, the caller
// must call again with replied once it has ended, because a proxy may stall after the headers.
func (x *exchange) judgeAvoidance(ctx context.Context, replied bool) {
	if x.facts.Avoid == "" {
		return
	}

	// An error or a redirect may be the site's answer to a login from a second address. But a sign-in usually ends in a
	// redirect, and the new login then belongs to that address.
	r := x.final
	isOK := r != nil && r.result == traffic.OK
	isPage := isOK && (r.head.Status < http.StatusMultipleChoices || r.head.Status == http.StatusNotModified || x.signsIn)

	if isPage && !replied {
		r.body.Peek(maxSetAside, setAsideWait)
	}

	switch {
	case isPage && r.body.Complete():
		x.endAvoidance(ctx, &r.attempt, replied)
	case !isPage || replied:
		x.endAvoidance(ctx, nil, replied)
	}
}
