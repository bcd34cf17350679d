package connect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"time"

	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/internal/proxies/gateway"
	"example.com/fairlead/internal/proxies/gateway/http1"
)

// gatewayBackoff is the pause between two attempts to reach the gateway.
var gatewayBackoff = wait.Backoff{Duration: 100 * time.Millisecond, Factor: 2, Cap: time.Second, Steps: math.MaxInt}

var errClientLeft = errors.New("the client closed its connection while the gateway was unavailable")

// dialGateway returns a connection for the requests of c. The gateway has accepted the login before the relay started,
// so a failure is an outage, and c waits for up to maxWait. An immediate error would use up a crawler's retries.
func (r *relay) dialGateway(ctx context.Context, c *crawler) (halfCloser, error) {
	deadline := time.Now().Add(r.maxWait)
	conn, err := r.openGateway(ctx)

	for backoff := gatewayBackoff; err != nil; {
		pause := backoff.Step()
		if time.Until(deadline) < pause {
			r.warnings.Do(func() { r.log.warn("requests are failing, because they cannot wait any longer: " + err.Error()) })

			return nil, err
		}

		connections := r.connections.Load()

		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(pause):
		}

		conn, err = r.openGateway(ctx)

		// A client that has given up may repeat its request, so the gateway must not get this one too.
		if hasLeft(c.tcp) {
			if err == nil {
				_ = conn.Close()
			}

			return nil, errClientLeft
		}

		// If another connection has succeeded meanwhile, the outage is over, or concerns only one replica.
		if err != nil && r.connections.Load() == connections && !r.down.Swap(true) {
			r.log.warn(fmt.Sprintf("%v; each request waits for up to %s", err, r.maxWait))
		}
	}

	return conn, nil
}

// openGateway makes one attempt to get a connection on which the gateway serves requests.
func (r *relay) openGateway(ctx context.Context) (halfCloser, error) {
	conn, err := r.gateway.dial(ctx)

	// A port forward or a load balancer accepts connections even without a gateway, and a request that was written to one
	// cannot be sent again. A gateway that has just restarted may still lack its API.
	if err == nil {
		conn, err = r.gateway.confirm(ctx, conn)
	}

	if err != nil {
		return nil, fmt.Errorf("cannot reach the gateway at %s: %w", r.gateway.url, err)
	}

	r.connections.Add(1)
	r.down.Store(false)

	return conn, nil
}

// confirm checks that the gateway responds on conn, with a request that uses no proxy. It returns conn or its
// replacement, and closes conn after an error.
func (g *remote) confirm(ctx context.Context, conn halfCloser) (halfCloser, error) {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()

	response, err := g.requestCA(conn)
	if err == nil && !response.Close {
		return conn, nil
	}

	_ = conn.Close()

	// A replica that has just begun to shut down closes the connection, and no longer accepts new ones.
	if err == nil {
		return g.dial(ctx)
	}

	return nil, err
}

// requestCA returns the head of the response, unless that is a server error. A refused login is no outage, and the
// client's own request gets the same refusal.
func (g *remote) requestCA(conn net.Conn) (response http1.Head, err error) {
	buffered := http1.NewConn(conn, dialTimeout)
	defer buffered.Detach()
	defer func() { _ = conn.SetDeadline(time.Time{}) }()

	head := g.appendLogin(fmt.Appendf(nil, "GET %s HTTP/1.1\r\nHost: %s\r\n", gateway.PathCA, g.url.Host), "")
	_, _ = buffered.Write(append(head, "\r\n"...)) // otherwise the response is missing

	if err := buffered.ReadResponse(&response, http.MethodGet); err != nil {
		return response, err
	}

	if response.Status >= http.StatusInternalServerError {
		return response, fmt.Errorf("it responds with %d %s", response.Status, response.Reason)
	}

	body := buffered.Body(&response)
	_, err = io.Copy(io.Discard, &body)

	return response, err
}

// hasLeft reports whether a client has closed its connection, even if its request has not been read to the end.
func hasLeft(tcp *net.TCPConn) (left bool) {
	raw, err := tcp.SyscallConn()
	if err != nil {
		return true
	}

	err = raw.Control(func(fd uintptr) {
		n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: pollClosed}}, 0) // #nosec G115 -- a descriptor
		left = n > 0
	})

	return left || err != nil
}
