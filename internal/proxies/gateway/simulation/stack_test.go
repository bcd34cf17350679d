package simulation_test

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	kubeclient "sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/api/server"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/proxies/gateway"
	"example.com/fairlead/internal/proxies/gateway/slots"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/proxies/lease/leasetest"
	"example.com/fairlead/internal/proxies/sites"
)

var (
	quiet   = slog.New(slog.DiscardHandler)
	banLine = regexp.MustCompile(`has banned a proxy.* proxy=ns/p(\d+)`)
)

// stack is the real API and the real gateways, with their default settings, on a network in memory.
type stack struct {
	site     *site
	api      http.Handler
	gateways []*listener
	proxies  sync.WaitGroup
}

func tokenOf(client int) string { return fmt.Sprint("token-", client) }

// startStack must be called in a synctest bubble.
func startStack(t *testing.T, s *site) (_ *stack, stop func()) {
	st := &stack{site: s}
	stopAPI := st.startAPI(t)
	ctx, cancel := context.WithCancel(t.Context())

	var serving sync.WaitGroup

	for port := range s.gateways {
		g := must(gateway.New(gateway.Options{
			APIURL: "http://api", APITransport: st, Dial: st.dialProxy,
			Wait: 10 * time.Second, TurnWait: slots.MaxTurnWait, IdleTimeout: 90 * time.Second, LeaseTTL: 12 * time.Second, Grace: 2 * time.Minute,
			MaxConnections: 10000, Clock: clock.RealClock{}, Metrics: prometheus.NewRegistry(), Log: slog.New(slog.NewTextHandler(st, nil)),
		}))
		l := &listener{port: port, accepted: make(chan net.Conn), closed: make(chan struct{})}
		st.gateways = append(st.gateways, l)

		serving.Go(func() { check(g.Serve(ctx, l)) })
	}

	return st, func() {
		cancel()
		serving.Wait()
		st.proxies.Wait()
		stopAPI()

		// The gateway's idle goroutines exit by themselves.
		time.Sleep(time.Minute)
	}
}

func (st *stack) startAPI(t *testing.T) (stop func()) {
	dir := t.TempDir()
	tokens := "tokens:\n"

	for n := range st.site.tokens {
		tokens += fmt.Sprintf("- {name: crawler-%d, sha256: \"%x\", scopes: [crawler]}\n", n, sha256.Sum256([]byte(tokenOf(n))))
	}

	check(os.WriteFile(filepath.Join(dir, "tokens.yaml"), []byte(tokens), 0o600))
	check(os.WriteFile(filepath.Join(dir, "targets.yaml"), []byte(st.site.targetsFile()), 0o600))

	d := leader.New(leader.Options{Place: leasetest.NewPlace(), Log: quiet, Notify: func(context.Context, lease.Notice) error { return nil }})
	targets := must(sites.Open(filepath.Join(dir, "targets.yaml"), quiet, clock.RealClock{}))
	done, cancel := context.WithCancel(t.Context())
	cancel()
	targets.Follow(done, d.SetBudgets)

	api := must(server.New(server.Options{
		Targets: targets, Elector: d, Log: quiet,
		Secrets: struct{ kubeclient.Client }{}, Objects: struct{ kubeclient.Client }{}, Workflows: struct{ server.Signaller }{},
		Tokens: must(tokenstore.Open(filepath.Join(dir, "tokens.yaml"), "", quiet, clock.RealClock{})),
	}))
	check(api.Watch(t.Context(), &informer{proxies: len(st.site.exits)}))
	st.api = api

	return leasetest.Run(t, d)
}

// RoundTrip carries a gateway's call to the API.
func (st *stack) RoundTrip(r *http.Request) (*http.Response, error) {
	time.Sleep(time.Millisecond)

	response := httptest.NewRecorder()
	st.api.ServeHTTP(response, r)

	if err := r.Context().Err(); err != nil {
		return nil, err
	}

	return response.Result(), nil
}

func (st *stack) dialProxy(_ context.Context, _, address string) (net.Conn, error) {
	var proxy int
	if _, err := fmt.Sscanf(address, "p%03d:3128", &proxy); err != nil {
		return nil, err
	}

	near, far := net.Pipe()
	st.proxies.Go(func() { serveProxy(far, func(q request) string { return st.site.fetch(proxy, q) }) })

	return socket{near}, nil
}

func (st *stack) dialGateway(client int) net.Conn { return st.gateways[client%len(st.gateways)].dial() }

// serveProxy serves a connection until forward returns no response.
func serveProxy(conn net.Conn, forward func(request) string) {
	defer func() { _ = conn.Close() }()

	for reader := bufio.NewReaderSize(conn, 512); ; {
		r, err := http.ReadRequest(reader)
		if err != nil {
			return
		}

		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			return
		}

		q := request{credential: r.Header.Get(apiKey) + r.Header.Get(cookie)}
		must(fmt.Sscan(r.Header.Get("From"), &q.page, &q.id))

		response := forward(q)
		if response == "" {
			return
		}

		_, _ = io.WriteString(conn, response) // the next read fails too
	}
}

// Write reads the bans from a gateway's log.
func (st *stack) Write(line []byte) (int, error) {
	if found := banLine.FindSubmatch(line); found != nil {
		st.site.judgeBan(must(strconv.Atoi(string(found[1]))))
	}

	return len(line), nil
}

// socket is one end of a pipe, as far as a plain request needs a TCP connection.
type socket struct{ net.Conn }

func (socket) SyscallConn() (syscall.RawConn, error) { return nil, errors.ErrUnsupported }
func (socket) CloseRead() error                      { return errors.ErrUnsupported }
func (socket) CloseWrite() error                     { return errors.ErrUnsupported }
func (socket) SetLinger(int) error                   { return errors.ErrUnsupported }

type listener struct {
	port     int
	accepted chan net.Conn
	closed   chan struct{}
	closing  sync.Once
}

func (l *listener) dial() net.Conn {
	near, far := net.Pipe()
	l.accepted <- socket{far}

	return near
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.accepted:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.closing.Do(func() { close(l.closed) })

	return nil
}

func (l *listener) Addr() net.Addr { return &net.TCPAddr{Port: l.port} }

// informer delivers one pool of Ready proxies to the API.
type informer struct {
	cache.Informer

	proxies int
}

func (i *informer) GetInformer(context.Context, kubeclient.Object, ...cache.InformerGetOption) (cache.Informer, error) {
	return i, nil
}

func (i *informer) AddEventHandler(h toolscache.ResourceEventHandler) (toolscache.ResourceEventHandlerRegistration, error) {
	for n := range i.proxies {
		name := fmt.Sprintf("p%03d", n)
		h.OnAdd(&crawl.Proxy{
			ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID(name)},
			Spec: crawl.ProxySpec{
				Mode: crawl.ModeExternal, Endpoint: &crawl.Endpoint{Host: name, Port: 3128}, MaxLeases: 100,
				Attributes: map[string]string{"pool": "list"},
			},
			Status: crawl.ProxyStatus{Phase: crawl.PhaseReady, IP: name, Port: 3128, Conditions: []metav1.Condition{
				{Type: crawl.ConditionReady, Status: metav1.ConditionTrue}, {Type: crawl.ConditionHealthy, Status: metav1.ConditionTrue},
			}},
		}, true)
	}

	return i, nil
}

func (i *informer) HasSyncedChecker() toolscache.DoneChecker { return i }
func (i *informer) Name() string                             { return "proxies" }
func (i *informer) Done() <-chan struct{} {
	done := make(chan struct{})
	close(done)

	return done
}

func must[T any](v T, err error) T {
	check(err)

	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
