package forward

import (
	"fmt"
	"net"
	"net/http"
	"time"

	"example.com/fairlead/internal/proxies/tunnel"
)

// tunnelIdleTimeout closes a tunnel without traffic in either direction.
const tunnelIdleTimeout = 5 * time.Minute

// connect serves a CONNECT request.
func (p *proxy) connect(w http.ResponseWriter, r *http.Request) {
	if _, _, err := net.SplitHostPort(r.Host); err != nil {
		http.Error(w, "CONNECT requires host:port", http.StatusBadRequest)
		return
	}
	target, err := p.dialer.dial(r.Context(), "tcp", r.Host)
	if err != nil {
		p.dialer.explain(w.Header(), err)
		http.Error(w, fmt.Sprintf("cannot connect to %s: %v", r.Host, err), http.StatusBadGateway)
		return
	}
	if t, err := tunnel.Accept(w, target, tunnelIdleTimeout); err == nil {
		p.tunnels.Go(t, func() {})
	}
}
