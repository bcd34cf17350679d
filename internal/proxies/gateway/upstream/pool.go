package upstream

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/reservation"
)

const (
	keepIdle        = 30 * time.Second
	maxIdle         = 2048
	maxIdlePerProxy = 256
	// A TLS connection retains the peer's certificates, which can take 256 KiB. So only maxIdleLarge idle connections may
	// have received more than largeHandshake bytes in their handshakes. An ordinary site sends about 5 KiB.
	largeHandshake = 16 << 10
	maxIdleLarge   = 32
	// maxRoots limits the cache of parsed CA bundles.
	maxRoots = 64
)

// Options configure a Pool.
type Options struct {
	IdleTimeout time.Duration
	// TargetRoots verifies targets. Nil uses the system's roots.
	TargetRoots *x509.CertPool
	// CurrentTargetRoots, if set, takes the place of TargetRoots. It is called for each handshake.
	CurrentTargetRoots func() *x509.CertPool
	// Dial, if set, replaces the network. It must return an http1.Socket.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Pool tracks the connections to each proxy. Vendors limit the number of open connections, and Pool takes a
// proxy's MaxLeases as that limit. If a proxy has reached it, Dial closes idle connections before it opens
// another. Pool is safe for concurrent use.
type Pool struct {
	options Options

	mu      sync.Mutex
	proxies map[string]*connections
	// idle counts all idle connections, and idleLarge those with a large handshake.
	idle, idleLarge int
	roots           recent.Map[string, *x509.CertPool]
	// issuers caches downloaded intermediate certificates by issuerKey.
	issuers recent.Map[string, []*x509.Certificate]
}

// connections holds the connections to one proxy.
type connections struct {
	open map[*Conn]struct{}
	// idle has the most recently used connection last.
	idle []*Conn
}

// Conn is a connection through a proxy. Its user must call Put or Discard.
type Conn struct {
	*http1.Conn
	TCP http1.Socket
	// Established is the proxy's response to CONNECT.
	Established http1.Head

	wire      wire
	uid       string
	route     Route
	idleSince time.Time
	// large is true if the handshakes received more than largeHandshake bytes.
	large bool
}

// NewPool returns an empty Pool.
func NewPool(o Options) *Pool {
	if o.Dial == nil {
		o.Dial = dialNetwork
	}

	p := &Pool{options: o, proxies: map[string]*connections{}}
	p.roots.Limit, p.issuers.Limit = maxRoots, maxIssuers
	return p
}

// Dial opens a new connection. The meter, if not nil, gets its bytes until Put or Discard, even if Dial fails.
func (p *Pool) Dial(ctx context.Context, proxy *reservation.Proxy, r Route, meter Meter) (*Conn, error) {
	c, err := p.open(ctx, proxy, r, meter)
	// The download follows the failed handshake instead of interrupting it, so that it needs no extra connection.
	if invalid, ok := errors.AsType[CertificateError](err); ok && p.completeChain(ctx, proxy, r, meter, invalid.incomplete) {
		return p.open(ctx, proxy, r, meter)
	}
	return c, err
}

func (p *Pool) open(ctx context.Context, proxy *reservation.Proxy, r Route, meter Meter) (*Conn, error) {
	for surplus := p.takeSurplus(proxy); surplus != nil; surplus = p.takeSurplus(proxy) {
		p.Discard(surplus)
	}

	tcp, err := p.dial(ctx, r.Address)
	if err != nil {
		return nil, err
	}

	// The target may be a substring of a request's head, which the connection must not retain.
	r.Target = strings.Clone(r.Target)

	c := &Conn{TCP: tcp, wire: wire{Conn: http1.Direct(tcp), tcp: tcp, meter: meter}, uid: proxy.UID, route: r}
	c.Conn = http1.NewConn(&c.wire, p.options.IdleTimeout)
	p.mu.Lock()
	if p.proxies[c.uid] == nil {
		p.proxies[c.uid] = &connections{open: map[*Conn]struct{}{}}
	}
	p.proxies[c.uid].open[c] = struct{}{}
	p.mu.Unlock()
	stop := context.AfterFunc(ctx, func() { _ = c.TCP.Close() })
	err = p.handshake(ctx, c)
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		p.Discard(c)
		return nil, err
	}

	c.large = c.wire.totalReceived() > largeHandshake

	return c, nil
}

// takeSurplus removes and returns the proxy's oldest idle connection, if the proxy has at least MaxLeases open
// connections. It returns nil if the proxy has fewer, or if none is idle.
func (p *Pool) takeSurplus(proxy *reservation.Proxy) *Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	if all := p.proxies[proxy.UID]; all != nil && len(all.open) >= proxy.MaxLeases && len(all.idle) > 0 {
		return p.take(all, 0)
	}
	return nil
}

// Reuse returns an idle connection with route r to the proxy with this UID, or nil. It tests each candidate, and
// discards those that the peer has closed. If the parameter check is false, a connection that has been idle for
// less than a second is returned untested. It may turn out to be closed, so pass false only if the request can be
// sent again. The meter is as for Dial.
func (p *Pool) Reuse(uid string, r *Route, check bool, meter Meter) *Conn {
	for {
		c := p.takeIdle(uid, func(c *Conn) bool { return c.route == *r })
		if c == nil {
			return nil
		}
		if !check && time.Since(c.idleSince) < time.Second || c.silent() {
			c.wire.setMeter(meter)
			return c
		}
		p.Discard(c)
	}
}

// CloseOwned closes the idle connections to the proxy with this UID that have the given Route.Owner.
func (p *Pool) CloseOwned(uid string, owner http1.Socket) {
	owned := func(c *Conn) bool { return c.route.Owner == owner }
	for c := p.takeIdle(uid, owned); c != nil; c = p.takeIdle(uid, owned) {
		p.Discard(c)
	}
}

// CloseIdle closes the idle connections to the proxy with this UID that no client owns.
func (p *Pool) CloseIdle(uid string) { p.CloseOwned(uid, nil) }

func (p *Pool) takeIdle(uid string, matches func(*Conn) bool) *Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	if all := p.proxies[uid]; all != nil {
		for i, c := range slices.Backward(all.idle) {
			if matches(c) {
				return p.take(all, i)
			}
		}
	}
	return nil
}

func (p *Pool) take(all *connections, i int) *Conn {
	c := all.idle[i]
	all.idle = slices.Delete(all.idle, i, i+1)
	p.idle--

	if c.large {
		p.idleLarge--
	}

	return c
}

// silent reports whether the peer has neither closed c nor sent anything, such as a 408 response. It peeks at the
// non-blocking socket, where EAGAIN means that the connection is open and has nothing to read. Package net cannot
// test that without waiting: a Read with an expired deadline fails before it checks the socket.
func (c *Conn) silent() bool {
	raw, err := c.TCP.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // if c is already closed, Control skips this callback and silent returns false
		_, _, err = syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK) // #nosec G115 -- a descriptor
	})
	return errors.Is(err, syscall.EAGAIN)
}

// Put makes a connection available to other requests. The caller must have read the last response to its end.
func (p *Pool) Put(c *Conn) {
	c.wire.flush()
	p.mu.Lock()
	all := p.proxies[c.uid]

	pooled := !c.Buffered() && p.idle < maxIdle && len(all.idle) < maxIdlePerProxy && (!c.large || p.idleLarge < maxIdleLarge)
	if pooled {
		c.idleSince, all.idle = time.Now(), append(all.idle, c)
		p.idle++

		if c.large {
			p.idleLarge++
		}
	}
	p.mu.Unlock()
	if !pooled {
		p.Discard(c)
	}
}

// Discard closes c and frees its read buffer. No goroutine may still be reading from c.
func (p *Pool) Discard(c *Conn) {
	_ = c.TCP.Close()
	c.Detach()
	c.wire.flush()
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.proxies[c.uid]
	if delete(all.open, c); len(all.open) == 0 {
		delete(p.proxies, c.uid)
	}
}

// Run closes idle connections as they expire, and calls the meters every second. Once ctx is canceled, it closes all connections.
func (p *Pool) Run(ctx context.Context) {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			p.closeAll()
			return
		case <-ticker.C:
			p.flushAll()
			for _, c := range p.expired() {
				p.Discard(c)
			}
		}
	}
}

func (p *Pool) expired() (expired []*Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, all := range p.proxies {
		for len(all.idle) > 0 && time.Since(all.idle[0].idleSince) > keepIdle {
			expired = append(expired, p.take(all, 0))
		}
	}
	return expired
}

func (p *Pool) closeAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, all := range p.proxies {
		for c := range all.open {
			_ = c.TCP.Close()
		}
	}
}
