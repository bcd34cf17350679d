package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/utils/clock"

	"example.com/fairlead/internal/proxies/gateway/slots"
)

// roundTrip is how long a virtual site takes for each response.
const roundTrip = 50 * time.Millisecond

// virtualSite is a testEnv in virtual time with the product's default waits. Its proxies answer plain HTTP for the site.
type virtualSite struct {
	*testEnv

	mu     sync.Mutex
	visits []visit
}

// visit is a request as the site saw it.
type visit struct {
	proxy, path string
	at          time.Time
}

type siteHandler func(w http.ResponseWriter, r *http.Request, proxy string)

// inBubble runs a parallel test in a synctest bubble, where timeouts take no real time.
func inBubble(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		// The gateway's idle goroutines exit by themselves.
		t.Cleanup(func() { time.Sleep(time.Minute) })

		test(t)
	})
}

// newVirtualEnv is like newTestEnvWith, for a test in a bubble. Start its servers with its own serve or serveRaw.
func newVirtualEnv(t *testing.T, targetsFile string, edits ...func(*Options)) *testEnv {
	return newTestEnvOn(t, &memoryNetwork{}, targetsFile, edits...)
}

// inVirtualTime runs a test of a virtualSite in a bubble.
func inVirtualTime(t *testing.T, targetsFile string, test func(*testing.T, *virtualSite)) {
	inBubble(t, func(t *testing.T) {
		w := newVirtualEnv(t, targetsFile, func(o *Options) {
			o.Wait = 10 * time.Second
			o.TurnWait = slots.MaxTurnWait
			o.HedgeAfter = 0
			o.Clock = clock.RealClock{}
		})

		test(t, &virtualSite{testEnv: w})
	})
}

// addProxies adds proxies through which h answers. The body of a 200 response ends with the proxy's name.
func (s *virtualSite) addProxies(maxLeases int32, h siteHandler, names ...string) {
	for _, name := range names {
		s.add(name, s.serve(func(w http.ResponseWriter, r *http.Request) {
			s.mu.Lock()
			s.visits = append(s.visits, visit{name, r.URL.Path, time.Now()})
			s.mu.Unlock()

			time.Sleep(roundTrip)
			h(w, r, name)
			_, _ = io.WriteString(w, name)
		}), maxLeases)
	}
}

// takeVisits returns the site's requests since the previous call.
func (s *virtualSite) takeVisits() []visit {
	s.mu.Lock()
	defer s.mu.Unlock()

	visits := s.visits
	s.visits = nil

	return visits
}

// get returns the name of the proxy that was served a page of the shop, or else the status and the gateway's error code.
func (s *virtualSite) get(login, path string) string {
	got, _ := s.do(login, http.MethodGet, shop+path, "\r\n")

	return got
}

// client returns an HTTP client, which follows redirects.
func (s *virtualSite) client() *http.Client {
	transport := s.network.transport(s.t)
	transport.Proxy = http.ProxyURL(must(url.Parse("http://" + anyProxy + "@" + s.address)))

	return &http.Client{Transport: transport}
}

// crawl fetches different pages for the given time, and returns each distinct result in order.
func (s *virtualSite) crawl(d time.Duration) (results []string) {
	for until := time.Now().Add(d); time.Now().Before(until); time.Sleep(4 * roundTrip) {
		results = append(results, s.get(anyProxy, fmt.Sprint(time.Now().UnixMilli())))
	}

	slices.Sort(results)

	return slices.Compact(results)
}

// memoryNetwork consists of pipes, because a goroutine that waits for a socket stops virtual time. Nil stands for
// the loopback interface.
type memoryNetwork struct {
	mu        sync.Mutex
	listeners []*pipeListener
}

func (n *memoryNetwork) listen() net.Listener {
	if n == nil {
		return must(net.Listen("tcp", "127.0.0.1:0"))
	}

	n.mu.Lock()
	defer n.mu.Unlock()

	l := &pipeListener{port: len(n.listeners) + 1, accepted: make(chan net.Conn), closed: make(chan struct{})}
	n.listeners = append(n.listeners, l)

	return l
}

func (n *memoryNetwork) dial(_ context.Context, network, address string) (net.Conn, error) {
	if n == nil {
		return net.Dial(network, address)
	}

	n.mu.Lock()
	l := n.listeners[slices.IndexFunc(n.listeners, func(l *pipeListener) bool { return l.Addr().String() == address })]
	n.mu.Unlock()

	near, far := net.Pipe()

	select {
	case l.accepted <- pipeSocket{far}:
		return pipeSocket{near}, nil
	case <-l.closed:
		return nil, syscall.ECONNREFUSED
	}
}

func (n *memoryNetwork) transport(t *testing.T) *http.Transport {
	transport := &http.Transport{DialContext: n.dial}
	t.Cleanup(transport.CloseIdleConnections)

	return transport
}

type pipeListener struct {
	port     int
	accepted chan net.Conn
	closed   chan struct{}
	closing  sync.Once
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.accepted:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.closing.Do(func() { close(l.closed) })

	return nil
}

func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: l.port} }

// pipeSocket is one end of a pipe, as far as a plain request needs a TCP connection.
type pipeSocket struct{ net.Conn }

func (pipeSocket) SyscallConn() (syscall.RawConn, error) { return nil, errors.ErrUnsupported }
func (pipeSocket) CloseRead() error                      { return errors.ErrUnsupported }
func (pipeSocket) CloseWrite() error                     { return errors.ErrUnsupported }
func (pipeSocket) SetLinger(int) error                   { return errors.ErrUnsupported }
