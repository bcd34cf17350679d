package crawl

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

type fault string

const (
	slow   fault = "slow"
	flaky  fault = "flaky"
	narrow fault = "narrow"

	slowRoundTrip        = 680 * time.Millisecond
	flakyShare           = 0.3
	narrowBytesPerSecond = 64_000
	// narrowChunk makes the connections of a narrow exit take short turns.
	narrowChunk = 4096

	// probePath marks a health probe, which an exit answers with its source address, as an echo service would.
	probePath = "/probe"
)

// exit is a CONNECT proxy with a loopback address of its own. It connects every host under .test to the site,
// and refuses all others.
type exit struct {
	address *net.TCPAddr
	site    string
	fault   fault
	// delay applies to each direction.
	delay     time.Duration
	bandwidth *rate.Limiter
	// rotating gives each connection another source address.
	rotating bool
	// maxTunnels, if set, is how many tunnels may be open. A further CONNECT gets 429, and counts as refused.
	maxTunnels                 int32
	connections, open, refused atomic.Int32
}

func newExit(site string) *exit {
	return &exit{site: site, bandwidth: rate.NewLimiter(rate.Inf, 32<<10)}
}

func (e *exit) narrowTo(bytesPerSecond rate.Limit) {
	e.bandwidth = rate.NewLimiter(bytesPerSecond, narrowChunk)
}

func addressesOf(exits []*exit) (addresses []string) {
	for _, e := range exits {
		addresses = append(addresses, e.address.String())
	}

	return addresses
}

// startExits starts n exits, of which every third has a fault.
func (r *rig) startExits(n int, site string, seed uint64) []*exit {
	var exits []*exit
	for i := range n {
		e := newExit(site)
		if i%3 == 2 {
			e.fault = []fault{slow, flaky, narrow}[i/3%3]
		}
		switch e.fault {
		case slow:
			e.delay = slowRoundTrip / 2
		case narrow:
			e.narrowTo(narrowBytesPerSecond)
		}

		r.startExit(e, net.IPv4(127, 0, 1, byte(i+1)), seed)
		exits = append(exits, e)
	}
	return exits
}

func (r *rig) startExit(e *exit, ip net.IP, seed uint64) {
	l := listen(ip)
	e.address = l.Addr().(*net.TCPAddr)
	random := rand.New(rand.NewPCG(seed, uint64(ip.To4()[3]-1)))

	r.run(func(ctx context.Context) { e.serve(ctx, l, random) })
}

func (e *exit) serve(ctx context.Context, l net.Listener, random *rand.Rand) {
	context.AfterFunc(ctx, func() { _ = l.Close() })
	var tunnels sync.WaitGroup
	defer tunnels.Wait()
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		if e.fault == flaky && random.Float64() < flakyShare {
			_ = conn.Close()
			continue
		}
		tunnels.Go(func() { e.tunnel(ctx, conn) })
	}
}

func (e *exit) tunnel(ctx context.Context, front net.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = front.Close() })
	fromFront := bufio.NewReader(front)
	request, err := http.ReadRequest(fromFront)
	if err != nil {
		return
	}

	if request.URL.Path == probePath {
		respond(front, http.StatusOK, e.nextSource().String())

		return
	}

	if request.Method != http.MethodConnect || !strings.HasSuffix(request.Host, ".test:443") {
		respond(front, http.StatusForbidden, "")

		return
	}

	if open := e.open.Add(1); e.maxTunnels > 0 && open > e.maxTunnels {
		e.open.Add(-1)
		e.refused.Add(1)
		respond(front, http.StatusTooManyRequests, "")

		return
	}
	defer e.open.Add(-1)

	time.Sleep(2 * e.delay)
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: e.nextSource()}}
	site, err := dialer.DialContext(ctx, "tcp", e.site)
	if err != nil {
		return
	}
	context.AfterFunc(ctx, func() { _ = site.Close() })
	if _, err := io.WriteString(front, "HTTP/1.1 200 Connection established\r\n\r\n"); err != nil {
		return
	}
	var directions sync.WaitGroup
	directions.Go(func() { e.relay(ctx, cancel, site, fromFront) })
	directions.Go(func() { e.relay(ctx, cancel, front, site) })
	directions.Wait()
}

// nextSource returns the source address of a new connection. Those of a rotating exit share its first two bytes.
func (e *exit) nextSource() net.IP {
	if !e.rotating {
		return e.address.IP
	}

	n := e.connections.Add(1)

	return net.IPv4(127, e.address.IP.To4()[1], byte(1+n/250), byte(1+n%250))
}

func respond(front io.Writer, status int, body string) {
	_, _ = fmt.Fprintf(front, "HTTP/1.1 %d %s\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s", status, http.StatusText(status), len(body), body)
}

// relay copies one direction of a tunnel, and then calls closeTunnel. It reads ahead, so that the delays of
// consecutive chunks overlap as on a long link.
func (e *exit) relay(ctx context.Context, closeTunnel func(), to io.Writer, from io.Reader) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	chunks := make(chan chunk, 256)
	go func() {
		defer close(chunks)
		buffer := make([]byte, e.bandwidth.Burst())
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			chunks <- chunk{slices.Clone(buffer[:n]), time.Now().Add(e.delay)}
		}
	}()
	for c := range chunks {
		if e.bandwidth.WaitN(ctx, len(c.data)) != nil {
			continue // the tunnel is closed: drain the channel until the reader stops
		}
		time.Sleep(time.Until(c.due))
		if _, err := to.Write(c.data); err != nil {
			closeTunnel()
		}
	}
	closeTunnel()
}
