package forward

import (
	"fmt"
	"log"
	"net/http"
	"net/http/httputil"
	"time"

	"example.com/fairlead/internal/proxies/tunnel"
)

const (
	responseHeaderTimeout = 2 * time.Minute
	idleUpstreamTimeout   = 30 * time.Second
)

// forwardedHeaders are stripped by httputil.ReverseProxy. passThrough restores them, because a forward proxy must
// pass on the client's values.
var forwardedHeaders = [...]string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto"}

// proxy answers proxy requests.
type proxy struct {
	auth    *credentials // nil disables authentication
	dialer  *dialer
	plain   *httputil.ReverseProxy
	tunnels tunnel.Group
}

func newProxy(o Options, errorLog *log.Logger) (*proxy, error) {
	d, err := newDialer(o)
	if err != nil {
		return nil, err
	}
	p := &proxy{dialer: d}
	if o.AuthFile != "" {
		if p.auth, err = readCredentials(o.AuthFile); err != nil {
			return nil, err
		}
	}
	// httputil.ReverseProxy strips hop-by-hop headers, including Proxy-Authorization, as RFC 9110 requires of
	// every intermediary.
	p.plain = &httputil.ReverseProxy{
		Rewrite:        passThrough,
		FlushInterval:  -1, // a stream must not wait for a full buffer
		ModifyResponse: removeRefusalHeaders,
		ErrorHandler:   p.badGateway,
		ErrorLog:       errorLog,
		Transport: &http.Transport{
			Proxy:                 nil, // ignore HTTP_PROXY and HTTPS_PROXY
			DialContext:           d.dial,
			DisableCompression:    true, // do not add an Accept-Encoding header that the client did not send
			MaxIdleConnsPerHost:   8,
			IdleConnTimeout:       idleUpstreamTimeout,
			ResponseHeaderTimeout: responseHeaderTimeout,
			TLSHandshakeTimeout:   dialTimeout,
		},
	}
	return p, nil
}

// ServeHTTP forwards one request.
func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case p.auth != nil && !p.auth.allow(r):
		w.Header().Set("Proxy-Authenticate", `Basic realm="proxy", charset="UTF-8"`)
		http.Error(w, "proxy authentication required", http.StatusProxyAuthRequired)
	case r.Method == http.MethodConnect:
		p.connect(w, r)
	case r.URL.Host == "" || r.URL.Scheme != "http" && r.URL.Scheme != "https":
		http.Error(w, "this is a forward proxy: request http://host/path, or CONNECT host:port", http.StatusBadRequest)
	default:
		p.plain.ServeHTTP(w, r)
	}
}

// passThrough undoes what the standard library changes for reverse proxies.
func passThrough(r *httputil.ProxyRequest) {
	for _, name := range forwardedHeaders {
		if values, ok := r.In.Header[name]; ok {
			r.Out.Header[name] = values
		}
	}
	r.Out.URL.RawQuery = r.In.URL.RawQuery
	r.Out.Host = r.In.Host
}

func (p *proxy) badGateway(w http.ResponseWriter, r *http.Request, err error) {
	p.dialer.explain(w.Header(), err)
	http.Error(w, fmt.Sprintf("no response from %s: %v", r.URL.Host, err), http.StatusBadGateway)
}
