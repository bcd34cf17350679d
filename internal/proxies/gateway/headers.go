package gateway

import (
	"example.com/fairlead/internal/proxies/gateway/http1"
)

// The gateway's response headers.
const (
	headerProxy   = "Fairlead-Proxy"
	headerLease   = "Fairlead-Lease"
	headerMoved   = "Fairlead-Session-Moved"
	headerWarning = "Fairlead-Warning"
	// headerError distinguishes the gateway's own responses from a target's.
	headerError = "Fairlead-Error"
)

// droppedFields lists the header fields that are not forwarded, indexed by the length of the name. They are
// hop-by-hop, would reveal the client's address, or would impersonate the gateway.
var droppedFields = func() (byLength [32][]string) {
	for _, name := range []string{
		"Connection", "Keep-Alive", "TE", "Transfer-Encoding", "Upgrade", "Expect",
		"Proxy-Connection", "Proxy-Authenticate", "Proxy-Authorization",
		"Forwarded", "X-Forwarded-For", "X-Real-IP", "Via",
		headerProxy, headerLease, headerMoved, headerWarning, headerError, HeaderRun,
	} {
		byLength[len(name)] = append(byLength[len(name)], name)
	}
	return byLength
}()

// endToEnd reports whether header field f of message h should be forwarded.
func endToEnd(h *http1.Head, f http1.Field) bool {
	if len(f.Name) < len(droppedFields) {
		for _, name := range droppedFields[len(f.Name)] {
			if f.Is(name) {
				return false
			}
		}
	}
	return !h.Lists(f.Name)
}

// forwards is endToEnd for a request or response that is forwarded through a tunnel if tunneled is true. Inside an
// intercepted tunnel, the client and the target talk to each other, so the fields about proxies are their own.
func (p *peer) forwards(h *http1.Head, f http1.Field, tunneled bool) bool {
	if endToEnd(h, f) {
		return true
	}
	return p.intercepted != nil && tunneled && (f.Is("Via") || f.Is("Forwarded") || f.Is("X-Forwarded-For") || f.Is("X-Real-IP") || f.Is("TE"))
}

// appendFields appends the end-to-end fields of h, except Content-Length and those in skip.
func appendFields(b []byte, h *http1.Head, skip ...string) []byte {
	for _, f := range h.Fields {
		keep := endToEnd(h, f) && !f.Is("Content-Length")
		for _, name := range skip {
			keep = keep && !f.Is(name)
		}
		if keep {
			b = http1.AppendField(b, f.Name, f.Value)
		}
	}
	return b
}

// appendUpgrade appends the Connection and Upgrade fields for a protocol switch. They must be added separately,
// because endToEnd filters them out.
func appendUpgrade(b []byte, h *http1.Head) []byte {
	return http1.AppendField(append(b, "Connection: Upgrade\r\n"...), "Upgrade", h.Get("Upgrade"))
}

// endHead appends a Connection header if one is needed, and the empty line that ends a response head.
func (p *peer) endHead(b []byte, closing bool) []byte {
	switch {
	case closing:
		b = append(b, "Connection: close\r\n"...)
	case p.request.Old:
		b = append(b, "Connection: keep-alive\r\n"...)
	}
	return append(b, "\r\n"...)
}
