// Package tunnel relays the bytes of HTTP CONNECT tunnels, and reads the responses with which proxies refuse them.
package tunnel

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// halfClosedIdle caps the idle timeout once one side has finished sending.
	halfClosedIdle = time.Minute
	// Each direction waits for data with a small buffer. When a read fills that buffer, the direction takes a large
	// one from a pool, and uses it until the data pauses for burstGap. This saves memory, because most tunnels are
	// idle most of the time.
	smallBuffer = 2 << 10
	largeBuffer = 128 << 10
	burstGap    = 20 * time.Millisecond
)

var (
	smallBuffers = sync.Pool{New: func() any { return new([smallBuffer]byte) }}
	largeBuffers = sync.Pool{New: func() any { return new([largeBuffer]byte) }}
)

// Tunnel connects a client to a target.
type Tunnel struct {
	// Sent and Received, if set, count the bytes relayed to and from the target.
	Sent, Received Counter
	// Monitor, if set, observes the traffic.
	Monitor Monitor
	// Greeting holds the bytes that were already read from the target.
	Greeting []byte
	// Goroutines, if set, runs the direction from the target.
	Goroutines *GoroutinePool

	client, target net.Conn
	early          []byte       // sent by the client right after its request
	active         atomic.Int64 // time of the last transfer in either direction, in Unix nanoseconds
	idle           atomic.Int64 // idle timeout, in nanoseconds
	ended          atomic.Bool  // set when the first direction ends
	targetEnded    bool
}

// Counter accumulates a number of bytes. A Prometheus counter implements it.
type Counter interface{ Add(float64) }

// Monitor is called from the goroutines of both directions.
type Monitor interface {
	// Writing is called before each write, and Written after it. Writing returns how many bytes to write, which is at
	// least one. It is then called again for the rest.
	Writing(toTarget bool, data []byte) int
	Written()
	// Abort is called when a direction fails or times out, before that direction closes the tunnel. It is not
	// called for EOF, or for a read that fails because the tunnel is already closed.
	Abort()
}

// New returns a tunnel that closes after it has had no traffic for the duration idle. early holds the bytes
// that were already read from the client.
func New(client, target net.Conn, early []byte, idle time.Duration) *Tunnel {
	t := &Tunnel{client: client, target: target, early: early}
	t.idle.Store(int64(idle))
	t.active.Store(time.Now().UnixNano())
	return t
}

// Accept takes over the connection of a CONNECT request and responds with 200 and w's headers. The tunnel
// closes after it has had no traffic for the duration idle. On error, Accept closes target.
func Accept(w http.ResponseWriter, target net.Conn, idle time.Duration) (*Tunnel, error) {
	response := bytes.NewBufferString("HTTP/1.1 200 Connection established\r\n")
	_ = w.Header().Write(response) // writing to a buffer cannot fail
	response.WriteString("\r\n")
	client, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, "this connection does not support tunnels", http.StatusInternalServerError)
		return nil, errors.Join(err, target.Close())
	}
	early, _ := buffered.Peek(buffered.Reader.Buffered())
	t := New(client, target, bytes.Clone(early), idle)
	if err := t.write(client, response.Bytes(), nil); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// Close closes both connections. It may be called at any time.
func (t *Tunnel) Close() { _, _ = t.client.Close(), t.target.Close() }

// Run relays until both directions have ended, and closes the tunnel.
func (t *Tunnel) Run() {
	defer t.Close()
	if t.write(t.client, t.Greeting, t.Received) != nil || t.write(t.target, t.early, t.Sent) != nil {
		return
	}
	var back sync.WaitGroup
	t.Goroutines.Go(&back, func() { t.relay(t.client, t.target, t.Received) })
	t.relay(t.target, t.client, t.Sent)
	back.Wait()
}

// TargetEnded reports whether the target's side ended the tunnel. Call it after Run.
func (t *Tunnel) TargetEnded() bool { return t.targetEnded }

// relay copies one direction. EOF is passed on as a half-close; an error closes the tunnel.
func (t *Tunnel) relay(dst, src net.Conn, count Counter) {
	small, _ := smallBuffers.Get().(*[smallBuffer]byte)
	defer smallBuffers.Put(small)
	buffer := small[:]
	var err error
	// The read deadline may pass while the other direction is busy. The tunnel is not idle then, so continue.
	for err == nil || errors.Is(err, os.ErrDeadlineExceeded) && time.Now().Before(t.deadline()) {
		var n int
		if n, err = t.copyOnce(dst, src, buffer, t.deadline(), count); err == nil && n == len(buffer) {
			err = t.burst(dst, src, count)
		}
	}
	if src == t.target && !t.ended.Load() {
		t.targetEnded = errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
	}
	if t.Monitor != nil && !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) {
		t.Monitor.Abort()
	}
	t.end(dst, err)
}

// end handles the end of one direction. It half-closes dst if this is the first direction to end and err is
// EOF. Otherwise it closes the tunnel.
func (t *Tunnel) end(dst net.Conn, err error) {
	half, ok := dst.(interface{ CloseWrite() error })
	if t.ended.Swap(true) || !errors.Is(err, io.EOF) || !ok || half.CloseWrite() != nil {
		t.Close()
		return
	}
	t.idle.Store(min(t.idle.Load(), int64(halfClosedIdle)))
	_ = dst.SetReadDeadline(t.deadline()) // apply the shorter timeout to the other direction's pending read
}

func (t *Tunnel) burst(dst, src net.Conn, count Counter) error {
	buffer, _ := largeBuffers.Get().(*[largeBuffer]byte)
	defer largeBuffers.Put(buffer)
	for {
		if _, err := t.copyOnce(dst, src, buffer[:], time.Now().Add(burstGap), count); err != nil {
			return err
		}
	}
}

func (t *Tunnel) copyOnce(dst, src net.Conn, buffer []byte, deadline time.Time, count Counter) (int, error) {
	_ = src.SetReadDeadline(deadline) // fails only on a closed connection, which Read then reports
	n, err := src.Read(buffer)
	if t.write(dst, buffer[:n], count) != nil {
		return 0, io.ErrShortWrite // data was lost, so do not return a timeout error, which relay would retry
	}
	return n, err
}

func (t *Tunnel) write(dst net.Conn, data []byte, count Counter) error {
	if count != nil && len(data) > 0 {
		count.Add(float64(len(data)))
	}
	for len(data) > 0 {
		n := len(data)
		if t.Monitor != nil {
			n = t.Monitor.Writing(dst == t.target, data)
		}
		t.active.Store(time.Now().UnixNano())
		_ = dst.SetWriteDeadline(t.deadline())
		_, err := dst.Write(data[:n])
		if t.Monitor != nil {
			t.Monitor.Written()
		}
		if err != nil {
			return err
		}
		data = data[n:]
	}
	return nil
}

func (t *Tunnel) deadline() time.Time { return time.Unix(0, t.active.Load()+t.idle.Load()) }
