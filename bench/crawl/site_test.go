package crawl

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"example.com/fairlead/internal/proxies/gateway"
)

const (
	// siteHost does not resolve. Only the exits know the site's address.
	siteHost = "shop.test"
	pageSize = 30_000
	// pageHead leaves a browser no icon to request and no text to lay out.
	pageHead = `<!doctype html><link rel="icon" href="data:,"><p hidden>`

	// The limited site applies these to each address.
	requestsPerSecond = 4
	burst             = 20
	refusalsUntilBan  = 30
)

// site serves the pages /1, /2 and so on over HTTP/1.1 and HTTP/2.
type site struct {
	address, caFile string
	limited         bool
	seed            uint64

	mu       sync.Mutex
	visitors map[string]*visitor
}

// visitor is the site's record of one source address.
type visitor struct {
	limiter                   *rate.Limiter
	requests, http2, refusals int
}

// visits is what the site saw of a crawl. Refusals are responses with 429 or 403.
type visits struct {
	requests, http2, refusals, banned int
	perExit                           string
}

func (r *rig) startSite(limited bool, seed uint64) *site {
	ca, caFile := r.newCA("site-ca")
	s := &site{caFile: caFile, limited: limited, seed: seed, visitors: map[string]*visitor{}}
	s.address = r.serveTLS(ca, s)

	return s
}

// serveTLS serves every host name with a certificate of ca, and returns its address.
func (r *rig) serveTLS(ca *gateway.Authority, handler http.Handler) string {
	l := listen(loopback())
	certificate := func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) { return ca.Certificate(hello.ServerName) }
	server := &http.Server{
		Handler:   handler,
		TLSConfig: &tls.Config{GetCertificate: certificate},
		ErrorLog:  log.New(io.Discard, "", 0),
	}
	r.run(func(ctx context.Context) {
		context.AfterFunc(ctx, func() { _ = server.Close() })
		_ = server.ServeTLS(l, "", "")
	})

	return l.Addr().String()
}

func (s *site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status := s.admit(r)
	// The delay depends on the page, so that every front has the same work to do.
	page, _ := strconv.ParseUint(strings.TrimPrefix(r.URL.Path, "/"), 10, 64)
	time.Sleep(time.Duration(50+rand.New(rand.NewPCG(s.seed, page)).IntN(51)) * time.Millisecond)
	w.Header().Set("Content-Type", "text/html")
	if status != http.StatusOK {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, pageHead)
		return
	}
	w.Header().Set("Content-Length", strconv.Itoa(pageSize))
	_, _ = io.WriteString(w, pageHead+strings.Repeat("x", pageSize-len(pageHead)))
}

// admit counts a request, and returns the status of its response.
func (s *site) admit(r *http.Request) int {
	ip, _, _ := net.SplitHostPort(r.RemoteAddr)
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.visitor(ip)
	v.requests++
	if r.ProtoMajor == 2 {
		v.http2++
	}
	switch {
	case v.banned():
		v.refusals++
		return http.StatusForbidden
	case s.limited && !v.limiter.Allow():
		v.refusals++
		return http.StatusTooManyRequests
	}
	return http.StatusOK
}

func (s *site) visitsFrom(exits []*exit) visits {
	s.mu.Lock()
	defer s.mu.Unlock()
	var sum visits
	var served []string
	for _, e := range exits {
		v := s.visitor(e.address.IP.String())
		sum.requests += v.requests
		sum.http2 += v.http2
		sum.refusals += v.refusals
		if v.banned() {
			sum.banned++
		}
		pages := strconv.Itoa(v.requests - v.refusals)
		if e.fault != "" {
			pages = fmt.Sprintf("%s(%s)", pages, e.fault)
		}
		served = append(served, pages)
	}
	sum.perExit = strings.Join(served, " ")
	return sum
}

// visitor requires s.mu.
func (s *site) visitor(ip string) *visitor {
	if s.visitors[ip] == nil {
		s.visitors[ip] = &visitor{limiter: rate.NewLimiter(requestsPerSecond, burst)}
	}
	return s.visitors[ip]
}

func (v *visitor) banned() bool { return v.refusals >= refusalsUntilBan }
