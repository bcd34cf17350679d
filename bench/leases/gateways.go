package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"example.com/fairlead/bench/internal/harness"
)

const gateways = 2

// gateway is a `fairlead gateway` process. It reaches the API through a relay, which can cut it off.
type gateway struct {
	*harness.Program
	address string
	// cut holds back all traffic while it is set, as a partition does.
	cut atomic.Bool
}

// withGateways starts the gateways, calls use, and kills them.
func (p *phase) withGateways(ctx context.Context, use func([]*gateway) error) error {
	ctx, cancel := context.WithCancel(ctx)
	var relays sync.WaitGroup
	defer relays.Wait()
	defer cancel()
	var all []*gateway
	for i := range gateways {
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		name, address := fmt.Sprintf("%s-gateway-%d", p.name, i+1), fmt.Sprint("127.0.0.1:", p.stack.ports.Ports[4+i])
		g := &gateway{address: address, Program: &harness.Program{
			Name: name, Log: filepath.Join(p.dir, name+".log"), OnExit: p.stop,
			Command: []string{filepath.Join(p.binDir, "fairlead"), "gateway", "--gateway-address", address, "--api-url", "http://" + l.Addr().String()},
		}}
		relays.Go(func() { g.relay(ctx, l, p.urls) })
		if err := g.Start(); err != nil {
			return err
		}
		defer g.Kill()
		all = append(all, g)
	}
	return use(all)
}

// relay passes each connection to a random API replica, like a load balancer.
func (g *gateway) relay(ctx context.Context, l net.Listener, urls []string) {
	var copying sync.WaitGroup
	defer copying.Wait()
	context.AfterFunc(ctx, func() { _ = l.Close() })
	for {
		near, err := l.Accept()
		if err != nil {
			return
		}
		copying.Go(func() {
			defer func() { _ = near.Close() }()
			address := strings.TrimPrefix(urls[rand.IntN(len(urls))], "http://") // #nosec G404 -- load balancing
			far, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", address)
			if err != nil {
				return
			}
			defer context.AfterFunc(ctx, func() { _ = far.Close() })()
			copying.Go(func() { g.copy(ctx, far, near) })
			g.copy(ctx, near, far)
		})
	}
}

func (g *gateway) copy(ctx context.Context, to, from net.Conn) {
	defer func() { _ = to.Close() }()
	for buffer := make([]byte, 16<<10); ; {
		n, err := from.Read(buffer)
		for g.cut.Load() && ctx.Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
		if _, writeErr := to.Write(buffer[:n]); err != nil || writeErr != nil {
			return
		}
	}
}

// get requests a page as a client with the given name and further options. It returns the proxy that served it.
func (g *gateway) get(ctx context.Context, client, options, host string) (proxy string, err error) {
	through := &url.URL{Scheme: "http", Host: g.address, User: url.UserPassword(attrPool+"="+poolGateway+options, tokenOf(client))}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+host+"/", nil)
	if err != nil {
		return "", err
	}
	resp, err := (&http.Transport{Proxy: http.ProxyURL(through), DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", resp.Status, strings.TrimSpace(string(body)))
	}
	return string(body), err
}

// strainGateways asks both gateways for more than the limits allow, and cuts off one after the other, until ctx is
// done. Requests may be refused, but no limit may be exceeded.
func (p *phase) strainGateways(ctx context.Context, all []*gateway) *violation {
	var clients sync.WaitGroup
	for _, g := range all {
		for _, host := range []string{pacedSite, pacedSite, narrowSite, narrowSite, narrowSite, narrowSite, "free.example", "free.example"} {
			clients.Go(func() {
				for sleep(ctx, responseTime) == nil {
					if _, err := g.get(ctx, nameVisitor, "", host); err == nil && g.cut.Load() {
						p.count("requests through a cut-off gateway", 1)
					}
				}
			})
		}
	}

	d := harness.NewDice(p.seed, p.name, "cuts")
	for sleep(ctx, d.Between(2*time.Second, 6*time.Second)) == nil {
		g := all[d.Below(len(all))]
		g.cut.Store(true)
		p.count("gateway cut-offs", 1)
		_ = sleep(ctx, d.Between(time.Second, 20*time.Second)) // the loop checks ctx
		g.cut.Store(false)
	}
	clients.Wait()
	summary, v := p.stack.web.check()
	p.printf("%s: through the gateways, %s", p.name, summary)
	return v
}
