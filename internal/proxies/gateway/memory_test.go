// The race detector would multiply the CPU time of this test by up to eight.

//go:build !race

package gateway

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"runtime"
	"strings"
	"testing"
)

// These lengths leave a few hundred bytes below the limits on the head of a request and of a response.
const (
	longestRequest  = 63 << 10
	longestResponse = 299 << 10
)

// The test measures the heap, so it must not be parallel.
func TestNothingRetainsHeadersAtTheirLimit(t *testing.T) {
	// Any one of these heads, retained for each request or connection, exceeds this several times.
	const maxGrowth = 1 << 20

	long := strings.Repeat("x", longestRequest)
	longField := "X-Long: " + strings.Repeat("x", longestResponse) + "\r\n"
	manyFields := strings.Repeat("a:b\r\n", longestResponse/5)

	for name, tt := range map[string]struct {
		// %d stands for the request's number, except in the fields.
		request, requestFields, response, responseFields string
		connections, requests                            int
	}{
		"redirects from and to long URLs": {
			request:  "GET http://shop.example/%d" + long + " HTTP/1.1",
			response: "302 Found\r\nLocation: /%d" + strings.Repeat("y", longestResponse), connections: 1, requests: 40,
		},
		"idle clients after long heads": {
			request: "GET http://shop.example/%d HTTP/1.1", requestFields: "Cookie: " + long + "\r\n",
			response: "200 %d", responseFields: longField, connections: 30, requests: 1,
		},
		"idle clients after many fields": {
			request: "GET http://shop.example/%d HTTP/1.1", requestFields: manyFields[:longestRequest/5*5],
			response: "200 %d", responseFields: manyFields, connections: 5, requests: 1,
		},
		"idle connections through a vendor with long replies": {
			request: "GET http://shop%d.example:80/ HTTP/1.1", requestFields: "Authorization: NTLM " + long + "\r\n",
			response: "200 %d", responseFields: longField, connections: 1, requests: 30,
		},
		"open tunnels": {
			request:  "CONNECT shop%d.example:443 HTTP/1.1",
			response: "200 %d", responseFields: manyFields, connections: 5, requests: 1,
		},
		"failures with a vendor's long reason": {
			request:  "CONNECT shop%d.example:443 HTTP/1.1",
			response: "502 %d" + strings.Repeat("y", longestResponse), connections: 10, requests: 1,
		},
		"open WebSockets": {
			request: "GET http://shop.example/%d HTTP/1.1", requestFields: "Connection: upgrade\r\nUpgrade: websocket\r\n",
			response: "200 %d", responseFields: longField, connections: 10, requests: 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newSerialTestEnv(t, "")
			w.add("large", serveHeads(t, tt.response, tt.responseFields), 100)

			// The first request allocates what the gateway and the API need for any.
			w.do(anyProxy, http.MethodHead, shop, "\r\n")

			login := base64.StdEncoding.EncodeToString([]byte(anyProxy))
			before := liveHeap()

			for c := range tt.connections {
				conn := must(net.Dial("tcp", w.address))
				t.Cleanup(func() { _ = conn.Close() })

				for r := range tt.requests {
					must(fmt.Fprintf(conn, tt.request+"\r\nHost: shop.example\r\nProxy-Authorization: Basic %s\r\n%s\r\n", c+r, login, tt.requestFields))

					resp := must(http.ReadResponse(bufio.NewReader(conn), nil))
					if resp.StatusCode == http.StatusBadGateway {
						must(io.Copy(io.Discard, resp.Body))
					}

					if head := must(httputil.DumpResponse(resp, false)); len(head) < longestResponse {
						t.Fatalf("response = %q, want the whole head", head)
					}
				}
			}

			// The gateway may still be finishing the last request.
			growth := liveHeap() - before
			for i := 0; i < 20 && growth > maxGrowth; i++ {
				growth = liveHeap() - before
			}

			if growth > maxGrowth {
				t.Errorf("the heap grew by %d KiB, want at most %d", growth>>10, maxGrowth>>10)
			}
		})
	}
}

// serveHeads starts a proxy that answers every request, also inside a tunnel, with a status and fields. It grants a
// request for a WebSocket. It returns the proxy's URL.
func serveHeads(t *testing.T, status, fields string) string {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { _ = l.Close() })

	respond := func(conn net.Conn) {
		defer func() { _ = conn.Close() }()

		for r, n := bufio.NewReader(conn), 0; ; n++ {
			line := status

			switch head := readHead(r); {
			case head == "":
				return
			case strings.Contains(head, "websocket"):
				line = "101 %d\r\nConnection: upgrade\r\nUpgrade: websocket"
			}

			_, _ = io.WriteString(conn, fmt.Sprintf("HTTP/1.1 "+line+"\r\nContent-Length: 0\r\n%s\r\n", n, fields))
		}
	}

	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go respond(conn)
		}
	}()

	return "http://" + l.Addr().String()
}

// readHead reads up to an empty line. It returns "" after an error.
func readHead(r *bufio.Reader) string {
	var head strings.Builder

	for {
		line, err := r.ReadString('\n')
		if err != nil {
			return ""
		}

		if line == "\r\n" {
			return head.String()
		}

		head.WriteString(line)
	}
}

func liveHeap() int64 {
	// The second collection frees what the first has taken out of sync.Pools.
	runtime.GC()
	runtime.GC()

	var stats runtime.MemStats

	runtime.ReadMemStats(&stats)

	return int64(stats.HeapAlloc)
}
