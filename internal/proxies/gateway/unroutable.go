package gateway

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/gateway/retry"
	"example.com/fairlead/internal/proxies/gateway/upstream"
	"example.com/fairlead/internal/proxies/tunnel"
)

// missingVersion returns the IP version of a proxy's exit, if the proxy's response h says that the target has no address
// of that version. Only local processes are believed, because other proxies would relay the header from a target.
func missingVersion(a attempt, h *http1.Head) string {
	if !a.Proxy.Managed || !strings.HasPrefix(a.Endpoint.Address, "127.") {
		return ""
	}
	return tunnel.IPVersion(h.Get(tunnel.HeaderUnroutable))
}

// handleUnroutable handles the response to a plain request if missingVersion applies, and reports whether it does.
// The target has not received the request, so any method can be sent again.
func (x *exchange) handleUnroutable(ctx context.Context, r *response) bool {
	if r.tunneled || missingVersion(r.attempt, &r.head) == "" {
		return false
	}

	r.state.Progress = retry.NotForwarded
	x.fail(ctx, r, &upstream.RefusedError{Head: &r.head})

	return true
}

// skipUnroutable reports whether err means that the target has no address of the exit's IP version. If so, it
// lists all such proxies in the attempt.
func (f *failover) skipUnroutable(r *response, err error) bool {
	refused, ok := errors.AsType[*upstream.RefusedError](err)
	if !ok {
		return false
	}

	version := missingVersion(r.attempt, refused.Head)
	if version == "" {
		return false
	}

	r.state.SameVersion = f.slots.Unroutable(f.slotRequest(), r.Slot, version)

	// The error of a proxy that could have reached the target is more useful.
	if f.err == nil {
		f.err = &proxyError{r.Proxy.Name, fmt.Errorf("%s has no %[2]s address, and the proxy's exit is %[2]s", f.target.host, version)}
	}
	return true
}
