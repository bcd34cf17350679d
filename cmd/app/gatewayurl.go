package app

import (
	"context"
	"net"

	"example.com/fairlead/internal/proxies/hostname"
)

// listenOnLoopback lets local crawlers omit TLS even if the gateway's own address does not include loopback.
func (s *gatewaySettings) listenOnLoopback(ctx context.Context) {
	host, port, _ := net.SplitHostPort(s.listener.Addr().String())
	if s.options.TLS == nil || !s.options.PlainOnLoopback || hostname.IsLoopback(host) || net.ParseIP(host).IsUnspecified() {
		return
	}
	var err error
	if s.options.Loopback, err = new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:"+port); err != nil {
		s.options.Log.WarnContext(ctx, "crawlers on this machine must use TLS, because the gateway cannot listen on loopback", "error", err)
	}
}

// gatewayURL returns the proxy URL for a client that has reached the API at apiHost, or "" if this process has no
// gateway. It prefers apiHost, which is the one name that the client is known to resolve.
func (r *runner) gatewayURL(apiHost string) string {
	o := r.gatewayOptions
	if o.APIURL == "" {
		return ""
	}
	host, port, _ := net.SplitHostPort(*r.checkedGateway)
	switch {
	case net.ParseIP(host).IsUnspecified():
		host = apiHost
	case o.Loopback != nil && hostname.IsLoopback(apiHost):
		host = "127.0.0.1"
	}
	if o.TLS == nil || hostname.IsLoopback(host) {
		return "http://" + net.JoinHostPort(host, port)
	}
	if current, err := o.TLS.GetCertificate(nil); err == nil {
		for _, name := range []string{host, apiHost} {
			if current.Leaf.VerifyHostname(name) == nil {
				return "https://" + net.JoinHostPort(name, port)
			}
		}
	}
	return r.console.GatewayURL
}
