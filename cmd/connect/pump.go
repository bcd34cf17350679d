package connect

import (
	"context"
	"io"
	"sync/atomic"
	"time"
)

// upstream is the sending side of a connection to the gateway or to a server.
type upstream struct {
	conn  io.Writer
	bytes *atomic.Int64
	// ended is true once the other side has closed the connection.
	ended atomic.Bool
}

func (u *upstream) Write(p []byte) (int, error) {
	u.bytes.Add(int64(len(p)))

	return u.conn.Write(p)
}

// pump copies everything from conn to c, while send writes the other direction. It closes conn, and adds the traffic to
// bytes. If send returns true, so does pump, and c can be used further.
func pump(ctx context.Context, c *crawler, conn halfCloser, bytes *atomic.Int64, send func(*upstream) (continues bool)) bool {
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()

	var continues atomic.Bool

	up := &upstream{conn: conn, bytes: bytes}
	sent := make(chan struct{})

	go func() {
		defer close(sent)

		continues.Store(send(up))

		// The gateway finishes its responses, and notices a request that has broken off.
		_ = conn.CloseWrite()

		if !continues.Load() {
			_, _ = io.Copy(io.Discard, c)
		}
	}()

	received, err := io.Copy(c.tcp, conn)
	bytes.Add(received)
	up.ended.Store(true)

	if err == nil && continues.Load() {
		<-sent

		return true
	}

	if err != nil {
		abort(c.tcp)
	}

	_ = c.tcp.CloseWrite()
	_ = conn.Close()

	defer time.AfterFunc(lingerTimeout, func() { _ = c.tcp.Close() }).Stop()

	<-sent

	return false
}
