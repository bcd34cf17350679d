// Package guest stands in for the operating system of a VM in an emulated cloud: it runs a forward proxy on a
// loopback address.
package guest

import (
	"crypto/rand"
	"io"
	"log"
	"net"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/elazarl/goproxy"
	"golang.org/x/crypto/bcrypt"
)

var (
	// An emulated VM does not execute its user data. Its proxy takes the port from the first Squid http_port line
	// in that data, and the login from the first line with a bcrypt password hash.
	portLine = regexp.MustCompile(`(?m)^\s*http_port (\d+)$`)
	userLine = regexp.MustCompile(`(?m)^\s*([^:\n]+):(\$2[aby]\$\S+)$`)
)

// Proxy is a running guest.
type Proxy struct {
	server  *http.Server
	serving sync.WaitGroup
}

// Start serves a proxy on the IP address exit, from which its outgoing connections come, and on the addresses alsoOn.
func Start(userData, exit string, alsoOn ...string) (*Proxy, error) {
	port := "3128"
	if match := portLine.FindStringSubmatch(userData); match != nil {
		port = match[1]
	}
	p := &Proxy{server: &http.Server{Handler: requireLogin(userData, forwardProxy(exit)), ReadHeaderTimeout: time.Minute}}
	for _, ip := range slices.Compact(append([]string{exit}, alsoOn...)) {
		listener, err := net.Listen("tcp", net.JoinHostPort(ip, port))
		if err != nil {
			p.Close()
			return nil, err
		}
		p.serving.Go(func() { _ = p.server.Serve(listener) }) // Returns on Close.
	}
	return p, nil
}

// Close stops the proxy and frees its addresses. It does nothing if p is nil.
func (p *Proxy) Close() {
	if p != nil {
		_ = p.server.Close()
		p.serving.Wait()
	}
}

// Address returns a random address in 127.128.0.0/9. Emulators in different processes share that range, so
// addresses assigned in sequence would collide.
func Address() string {
	var b [3]byte
	_, _ = rand.Read(b[:]) // Never fails.
	return net.IPv4(127, b[0]|128, b[1], b[2]%254+1).String()
}

// forwardProxy returns a proxy whose outgoing connections use ip as their source address. That is a loopback
// address, so the proxy can reach only targets on this machine.
func forwardProxy(ip string) http.Handler {
	dialer := &net.Dialer{Timeout: 15 * time.Second, LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}}
	proxy := goproxy.NewProxyHttpServer()
	proxy.Tr = &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}
	proxy.ConnectDial = dialer.Dial
	proxy.Logger = log.New(io.Discard, "", 0)
	return proxy
}

func requireLogin(userData string, next http.Handler) http.Handler {
	login := userLine.FindStringSubmatch(userData)
	if login == nil {
		return next
	}
	var verified atomic.Value // Caches the last valid header, because bcrypt is too slow to run per request.
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if header := r.Header.Get("Proxy-Authorization"); verified.Load() != header {
			user, password, _ := (&http.Request{Header: http.Header{"Authorization": {header}}}).BasicAuth()
			if user != login[1] || bcrypt.CompareHashAndPassword([]byte(login[2]), []byte(password)) != nil {
				w.Header().Set("Proxy-Authenticate", `Basic realm="proxy"`)
				w.WriteHeader(http.StatusProxyAuthRequired)
				return
			}
			verified.Store(header)
		}
		next.ServeHTTP(w, r)
	})
}
