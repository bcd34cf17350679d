package gateway

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// rawRequest is a request as a proxy received it.
type rawRequest struct {
	head string
	conn net.Conn
	// connection is the number of the proxy connection that carried the request, starting at 1.
	connection int
}

// login returns the user name in the request's Proxy-Authorization header.
func (r rawRequest) login() string {
	_, rest, _ := strings.Cut(r.head, "Proxy-Authorization: ")
	value, _, _ := strings.Cut(rest, "\r\n")
	user, _, _ := (&http.Request{Header: http.Header{"Authorization": {value}}}).BasicAuth()
	return user
}

// serveRaw starts a proxy that sends the exact bytes that reply returns, and returns its URL.
func serveRaw(t *testing.T, reply func(rawRequest) string) string {
	return serveRawOn(t, nil, reply)
}

// serveRaw is like the function serveRaw, on the environment's network.
func (w *testEnv) serveRaw(reply func(rawRequest) string) string {
	return serveRawOn(w.t, w.network, reply)
}

func serveRawOn(t *testing.T, network *memoryNetwork, reply func(rawRequest) string) string {
	l := network.listen()
	var serving sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); serving.Wait() })
	serving.Go(func() {
		for n := 1; ; n++ {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			serving.Go(func() { <-t.Context().Done(); _ = conn.Close() })
			serving.Go(func() {
				defer func() { _ = conn.Close() }()
				for reader, head := bufio.NewReader(conn), ""; ; {
					line, err := reader.ReadString('\n')
					if head += line; err != nil {
						return
					} else if line == "\r\n" {
						_, _ = io.WriteString(conn, reply(rawRequest{head, conn, n}))
						head = ""
					}
				}
			})
		}
	})
	return "http://" + l.Addr().String()
}

func always(reply string) func(rawRequest) string { return func(rawRequest) string { return reply } }

// page returns a response as an origin server sends it.
func page(status int, body string) string {
	resp := &http.Response{
		StatusCode: status, ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{"Date": {"now"}},
		ContentLength: int64(len(body)), Body: io.NopCloser(strings.NewReader(body)),
	}
	var text strings.Builder
	check(resp.Write(&text))
	return text.String()
}

// tunnelTo starts a proxy that connects every tunnel to address, dialing from the IP address source, and counts
// them in tunnels. It returns the proxy's URL.
func tunnelTo(t *testing.T, address, source string, tunnels *atomic.Int32) string {
	return serveRaw(t, tunnelHandler(address, source, tunnels))
}

func tunnelHandler(address, source string, tunnels *atomic.Int32) func(rawRequest) string {
	return func(r rawRequest) string {
		tunnels.Add(1)
		target := must((&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}).Dial("tcp", address))
		_, _ = io.WriteString(r.conn, "HTTP/1.1 200 OK\r\n\r\n")
		var back sync.WaitGroup
		back.Go(func() { _, _ = io.Copy(r.conn, target); _ = r.conn.Close() })
		_, _ = io.Copy(target, r.conn)
		_ = target.Close()
		back.Wait()
		return ""
	}
}
