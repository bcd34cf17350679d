package crawl

import (
	"bufio"
	"context"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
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
)

// exit is a CONNECT proxy with a loopback address of its own. It refuses every target but the site.
type exit struct {
	address *net.TCPAddr
	site    string
	fault   fault
	// delay applies to each direction.
	delay     time.Duration
	bandwidth *rate.Limiter
}

// startExits starts n exits, of which every third has a fault.
func (r *rig) startExits(n int, site string, seed uint64) []*exit {
	var exits []*exit
	for i := range n {
		l := listen(net.IPv4(127, 0, 1, byte(i+1)))
		e := &exit{address: l.Addr().(*net.TCPAddr), site: site, bandwidth: rate.NewLimiter(rate.Inf, 32<<10)}
		if i%3 == 2 {
			e.fault = []fault{slow, flaky, narrow}[i/3%3]
		}
		switch e.fault {
		case slow:
			e.delay = slowRoundTrip / 2
		case narrow:
			e.bandwidth = rate.NewLimiter(narrowBytesPerSecond, narrowChunk)
		}
		r.run(func(ctx context.Context) { e.serve(ctx, l, rand.New(rand.NewPCG(seed, uint64(i)))) })
		exits = append(exits, e)
	}
	return exits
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
	if request.Method != http.MethodConnect || request.Host != siteHost+":443" {
		_, _ = io.WriteString(front, "HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
		return
	}
	time.Sleep(2 * e.delay)
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: e.address.IP}}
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
