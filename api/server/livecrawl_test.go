package server_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"
	"k8s.io/utils/clock"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/gateway"
	"example.com/fairlead/internal/proxies/gateway/slots"
)

// The API infers from a gateway's reports and statistics. These tests check that a real gateway supplies the evidence.

func TestAGatewayGetsARefusedPoolReplaced(t *testing.T) {
	for _, clients := range []int{1, 4} {
		synctest.Test(t, func(t *testing.T) {
			w := newLiveCrawl(t, clients, "a1", "a2", "a3")
			w.run(15 * time.Second)
			w.answer(func(host string) bool { return strings.HasSuffix(host, "-2") })
			w.run(55 * time.Second)
			w.expect("within a minute", "")
			w.run(4 * time.Minute)
			slices.Sort(w.replaced)
			w.expect("after five minutes", "a1 a2 a3")
		})
	}
}

func TestAGatewayGetsALargeRefusedPoolItsTrial(t *testing.T) {
	var members []string

	for n := range 80 {
		members = append(members, fmt.Sprint("a", n+1))
	}

	synctest.Test(t, func(t *testing.T) {
		w := newLiveCrawl(t, 8, members...)
		w.run(15 * time.Second)
		w.answer(func(string) bool { return false })
		w.run(3 * time.Minute)

		if len(w.replaced) != 1 {
			t.Errorf("replaced %v, want one member", w.replaced)
		}
	})
}

func TestAGatewayGetsABannedMemberReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newLiveCrawl(t, 2, "a1", "a2", "a3")
		w.run(15 * time.Second)
		w.answer(func(host string) bool { return host != "a2-1" })
		w.run(85 * time.Second)
		w.expect("while a limiter could explain the refusals", "")
		w.run(time.Minute)
		w.expect("after two minutes", "a2")
	})
}

func TestABannedProxyIsNotCalledRateLimited(t *testing.T) {
	for _, clients := range []int{1, 8} {
		synctest.Test(t, func(t *testing.T) {
			w := newLiveCrawl(t, clients, "a1", "a2", "a3")
			w.run(15 * time.Second)
			w.answer(func(host string) bool { return host != "a2-1" })
			w.run(30 * time.Second)

			site := w.shop(withBearer("crawler"))
			if p := site.Proxies[0]; p.Banned < 2 || p.DescribeFailure() != "refused" || site.RateLimited != 0 {
				t.Errorf("%d clients: %s is %q after %d bans and %d rate limits, want refused after several bans and no rate limit",
					clients, p.Proxy, p.DescribeFailure(), p.Banned, site.RateLimited)
			}
		})
	}
}

func TestALimiterThatBlocksProxiesInTurnIsCountedAsALimit(t *testing.T) {
	for _, members := range [][]string{{"a1"}, {"a1", "a2", "a3"}} {
		synctest.Test(t, func(t *testing.T) {
			w := newLiveCrawl(t, 4, members...)
			w.run(15 * time.Second)

			// A larger pool's last member is still served.
			for _, last := range members[:min(len(members), 2)] {
				w.answer(func(host string) bool { return host > last+"-1" })
				w.run(10 * time.Second)
			}

			w.run(10 * time.Second)

			if site := w.shop(withBearer("crawler")); site.RateLimited < site.Banned {
				t.Errorf("%v: counted %d rate limits and %d bans, want no more bans than rate limits", members, site.RateLimited, site.Banned)
			}
		})
	}
}

func TestARateLimitedProxyIsNotCalledBanned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newLiveCrawl(t, 4, "a1", "a2", "a3")
		limiters := map[string]*rate.Limiter{}

		for _, name := range w.members {
			limiters[name+"-1"] = rate.NewLimiter(0.3, 5)
		}

		w.answer(func(host string) bool { return limiters[host].Allow() })

		for range 36 {
			w.run(5 * time.Second)

			for _, p := range w.shop(withBearer("crawler")).Proxies {
				if p.DescribeFailure() == "banned" || p.Cooldown != nil {
					t.Errorf("%s after %s: failure %q and cooldown %+v, want no ban", p.Proxy, time.Since(start), p.Failure, p.Cooldown)
				}
			}
		}

		w.expect("after three minutes", "")

		if notes := w.shop(withBearer("crawler")).Notes(); len(notes) != 1 || !strings.HasPrefix(notes[0], "The site limits ") {
			t.Errorf("notes = %q, want the limit", notes)
		}

		// The first refusals, before any address is served again, could be bans.
		if site := w.shop(withBearer("crawler")); site.RateLimited <= site.Banned {
			t.Errorf("counted %d rate limits and %d bans, want mostly rate limits", site.RateLimited, site.Banned)
		}
	})
}

// liveCrawl is a crawlWorld with a real gateway and its clients, on a network in memory. The host of a proxy is its name
// and its incarnation, such as a1-1.
type liveCrawl struct {
	*crawlWorld

	signals  signalRecorder
	accepted chan net.Conn
	running  sync.WaitGroup

	mu     sync.Mutex
	serves func(host string) bool
}

// newLiveCrawl must be called in a synctest bubble.
func newLiveCrawl(t *testing.T, clients int, members ...string) *liveCrawl {
	time.Sleep(time.Until(start))

	w := &liveCrawl{accepted: make(chan net.Conn), serves: func(string) bool { return true }}
	w.crawlWorld = newCrawlWorld(t, func(p *crawl.Proxy) {
		p.Spec.MaxLeases = 10
		p.Status.IP = p.Name + "-1"
		p.Status.ExitIP = fmt.Sprint("127.64.0.", slices.Index(members, p.Name))
	}, members...)

	tokens := filepath.Join(t.TempDir(), "tokens.yaml")
	writeTokens(t, tokens, strings.Replace(crawlerIn("crawler", ""), "[crawler]", "[crawler, read]", 1))
	w.options.Tokens = w.openTokens(tokens)
	w.options.Workflows = &w.signals
	w.build()

	g, err := gateway.New(gateway.Options{
		APIURL: "http://api", APITransport: w, Dial: w.dialProxy, Statistics: true,
		Wait: 10 * time.Second, TurnWait: slots.MaxTurnWait, IdleTimeout: 90 * time.Second, LeaseTTL: 12 * time.Second, Grace: 2 * time.Minute,
		MaxConnections: 100, Clock: clock.RealClock{}, Metrics: prometheus.NewRegistry(), Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}

	w.running.Go(func() { _ = g.Serve(t.Context(), w) })

	for range clients {
		w.running.Go(w.fetchPages)
	}

	t.Cleanup(func() {
		w.running.Wait()
		time.Sleep(time.Minute) // the gateway's idle goroutines exit by themselves
	})

	return w
}

// answer makes the site respond with 403 to the proxies for which serves returns false.
func (w *liveCrawl) answer(serves func(host string) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.serves = serves
}

// run lets the crawl continue for d, and gives each replaced proxy a new address.
func (w *liveCrawl) run(d time.Duration) {
	const (
		step       = 100 * time.Millisecond
		checkEvery = 5 * time.Second
	)

	for range d / checkEvery {
		for range checkEvery / step {
			time.Sleep(step)
			w.clock.SetTime(time.Now())
		}

		before := len(w.replaced)
		w.check()

		// The workflow of a proxy that has reached replacement.bans replaces it.
		for _, name := range w.members {
			if slices.Contains(w.signals.names(), "crawl/"+name+"/uid-"+name) && !slices.Contains(w.replaced, name) {
				w.replaced = append(w.replaced, name)
				w.edit(name, func(p *crawl.Proxy) { p.Status.Instances[0].Incarnation++ })
			}
		}

		for _, name := range w.replaced[before:] {
			w.edit(name, func(p *crawl.Proxy) {
				p.Status.IP = fmt.Sprint(name, "-", p.Status.Instances[0].Incarnation)
				p.Status.ExitIP = fmt.Sprint("127.65.0.", before+slices.Index(w.replaced[before:], name))
			})
		}
	}
}

func (w *liveCrawl) fetchPages() {
	ctx := w.t.Context()
	transport := &http.Transport{
		Proxy: http.ProxyURL(&url.URL{Scheme: "http", Host: "gateway", User: url.UserPassword("any", "crawler")}),
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()

			select {
			case w.accepted <- pipeSocket{far}:
				return near, nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		},
	}

	defer transport.CloseIdleConnections()

	for ; ctx.Err() == nil; time.Sleep(time.Second) {
		request, _ := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprint("http://shop.example/", time.Now().UnixNano()), nil)
		if response, err := transport.RoundTrip(request); err == nil {
			_ = response.Body.Close()
		}
	}
}

func (w *liveCrawl) dialProxy(_ context.Context, _, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	near, far := net.Pipe()

	w.running.Go(func() {
		defer func() { _ = far.Close() }()

		for reader := bufio.NewReader(far); ; {
			if _, err := http.ReadRequest(reader); err != nil {
				return
			}

			time.Sleep(100 * time.Millisecond)

			_, _ = io.WriteString(far, "HTTP/1.1 "+w.statusFor(host)+"\r\nDate: now\r\nContent-Length: 0\r\n\r\n")
		}
	})

	return pipeSocket{near}, err
}

func (w *liveCrawl) statusFor(host string) string {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.serves(host) {
		return "200 OK"
	}

	return "403 Forbidden"
}

// RoundTrip carries a gateway's call to the API.
func (w *liveCrawl) RoundTrip(r *http.Request) (*http.Response, error) {
	time.Sleep(time.Millisecond)

	response := httptest.NewRecorder()
	w.handler.ServeHTTP(response, r)

	if err := r.Context().Err(); err != nil {
		return nil, err
	}

	return response.Result(), nil
}

// Accept, Addr and Close make w the gateway's listener.
func (w *liveCrawl) Accept() (net.Conn, error) {
	select {
	case conn := <-w.accepted:
		return conn, nil
	case <-w.t.Context().Done():
		return nil, net.ErrClosed
	}
}

func (w *liveCrawl) Addr() net.Addr { return &net.TCPAddr{} }
func (w *liveCrawl) Close() error   { return nil }

// pipeSocket is one end of a pipe, as far as a plain request needs a TCP connection.
type pipeSocket struct{ net.Conn }

func (pipeSocket) SyscallConn() (syscall.RawConn, error) { return nil, errors.ErrUnsupported }
func (pipeSocket) CloseRead() error                      { return errors.ErrUnsupported }
func (pipeSocket) CloseWrite() error                     { return errors.ErrUnsupported }
func (pipeSocket) SetLinger(int) error                   { return errors.ErrUnsupported }
