package upstream

import (
	"net"
	"sync"
	"sync/atomic"

	"example.com/fairlead/internal/proxies/gateway/http1"
)

// Meter receives the bytes that a connection has exchanged with its proxy since the previous call. It is called from
// several goroutines, and must not block.
type Meter func(sent, received int64)

// wire counts the bytes of a TCP connection below all other protocols, where a vendor counts them.
type wire struct {
	// Conn hides the ReadFrom and WriteTo methods of tcp, which would bypass the counters.
	net.Conn
	tcp            http1.Socket
	sent, received atomic.Int64

	mu sync.Mutex
	// meter belongs to the connection's current user. It may be nil.
	meter Meter
	// flushed is the sum of the received bytes that flush has taken.
	flushed int64
}

func (w *wire) Read(p []byte) (int, error) {
	n, err := w.Conn.Read(p)
	w.received.Add(int64(n))
	return n, err
}

func (w *wire) Write(p []byte) (int, error) {
	n, err := w.Conn.Write(p)
	w.sent.Add(int64(n))
	return n, err
}

// CloseWrite lets a tunnel pass on a half-close.
func (w *wire) CloseWrite() error { return w.tcp.CloseWrite() }

func (w *wire) setMeter(m Meter) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.meter = m
}

// flush passes the counted bytes to the meter.
func (w *wire) flush() {
	w.mu.Lock()
	defer w.mu.Unlock()
	sent, received := w.sent.Swap(0), w.received.Swap(0)
	w.flushed += received

	if w.meter != nil && sent+received > 0 {
		w.meter(sent, received)
	}
}

func (w *wire) totalReceived() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()

	return w.flushed + w.received.Load()
}

// flushAll reports the bytes of the connections in use, so that long tunnels and downloads are counted as they go.
func (p *Pool) flushAll() {
	var open []*Conn
	p.mu.Lock()
	for _, all := range p.proxies {
		for c := range all.open {
			open = append(open, c)
		}
	}
	p.mu.Unlock()
	for _, c := range open {
		c.wire.flush()
	}
}
