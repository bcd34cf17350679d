package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"
)

// The gateways use proxies of their own, which really listen and stand for the sites too.
const (
	poolGateway     = "gateway"
	gatewayProxies  = 3
	gatewayCapacity = 6
	responseTime    = 40 * time.Millisecond

	pacedSite, pacedPerMinute = "paced.test", 600
	narrowSite, narrowLimit   = "narrow.test", 4
	// arrivalJitter is how much later than another a request may reach the site after it was allowed.
	arrivalJitter = time.Second
)

// targetsFile also limits every new host, but not the targets of the lease clients.
var targetsFile = fmt.Sprintf(`targets:
  - {target: %s, perMinute: %d}
  - {target: %s, maxConcurrent: %d}
  - {target: "*.example", slowDown: true}
  - {target: "*", perMinute: 600, maxConcurrent: 8, perProxyPerMinute: 600}
`, pacedSite, pacedPerMinute, narrowSite, narrowLimit)

// web runs the gateways' proxies, and records what they and the sites see.
type web struct {
	ports   []int
	servers []*http.Server
	serving sync.WaitGroup

	mu sync.Mutex
	// open counts the requests in progress, and most the highest such count, by proxy or host.
	open, most map[string]int
	// paced holds the arrival times at pacedSite.
	paced []time.Time
}

func gatewayProxy(i int) string { return "gateway-" + strconv.Itoa(i) }

func startWeb() (*web, error) {
	w := &web{open: map[string]int{}, most: map[string]int{}}
	for i := range gatewayProxies {
		l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			return nil, errors.Join(err, w.stop())
		}
		server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
			w.count(gatewayProxy(i), r.Host, 1)
			time.Sleep(responseTime)
			w.count(gatewayProxy(i), r.Host, -1)
			_, _ = io.WriteString(rw, gatewayProxy(i))
		})}
		address, _ := l.Addr().(*net.TCPAddr)
		w.ports, w.servers = append(w.ports, address.Port), append(w.servers, server)
		w.serving.Go(func() { _ = server.Serve(l) }) // ends with stop
	}
	return w, nil
}

func (w *web) count(proxy, host string, n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range []string{proxy, host} {
		w.open[name] += n
		w.most[name] = max(w.most[name], w.open[name])
	}
	if host == pacedSite && n > 0 {
		w.paced = append(w.paced, time.Now())
	}
}

// check verifies the limits since the previous call, and describes the highest load.
func (w *web) check() (summary string, v *violation) {
	w.mu.Lock()
	defer w.mu.Unlock()
	defer func() { w.paced, w.most = nil, map[string]int{} }()
	busiest := 0
	for i := range gatewayProxies {
		busiest = max(busiest, w.most[gatewayProxy(i)])
	}
	summary = fmt.Sprintf("at most %d of %d requests at once on a proxy, %d of %d at %s, and %d of %d a minute at %s",
		busiest, gatewayCapacity, w.most[narrowSite], narrowLimit, narrowSite, w.mostWithin(time.Minute), pacedPerMinute, pacedSite)
	tooFast := func(window time.Duration) bool {
		return w.mostWithin(window-arrivalJitter) > int(window.Minutes()*pacedPerMinute)
	}
	if busiest > gatewayCapacity || w.most[narrowSite] > narrowLimit || slices.ContainsFunc([]time.Duration{5 * time.Second, time.Minute}, tooFast) {
		return summary, violated(grantedTwice, "the gateways exceeded a limit: %s, %d in 4 s", summary, w.mostWithin(4*time.Second))
	}
	return summary, nil
}

func (w *web) mostWithin(window time.Duration) (most int) {
	for first, last := 0, 0; last < len(w.paced); last++ {
		for w.paced[last].Sub(w.paced[first]) >= window {
			first++
		}
		most = max(most, last-first+1)
	}
	return most
}

func (w *web) stop() (err error) {
	for _, server := range w.servers {
		err = errors.Join(err, server.Close())
	}
	w.serving.Wait()
	return err
}
