package http1_test

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"example.com/fairlead/internal/proxies/gateway/http1"
)

// replay is a connection that delivers fixed bytes.
type replay struct {
	net.Conn
	data io.Reader
}

func (r replay) Read(p []byte) (int, error)    { return r.data.Read(p) }
func (replay) SetReadDeadline(time.Time) error { return nil }

// FuzzRequestFraming checks that, for any request that both parsers accept, the relayed body decodes to the
// same bytes that net/http reads from the original.
func FuzzRequestFraming(f *testing.F) {
	for _, rest := range []string{
		"\r\n", "Content-Length: 4\r\n\r\nbodyGET", "Content-Length: 9\r\n\r\nshort", "Content-Length: 1\r\nContent-Length: 1\r\n\r\nab",
		"Transfer-Encoding: chunked\r\n\r\n2;x=y\r\nab\r\n1\r\nc\r\n0\r\nSum: 1\r\n\r\nGET",
		"Transfer-Encoding: chunked\r\nContent-Length: 2\r\n\r\n1\r\na\r\n0\r\n\r\n", "A: b\r\n c\nContent-Length: 1\n\nab",
	} {
		f.Add([]byte("POST / HTTP/1.1\r\nHost: a\r\n" + rest))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		conn := http1.NewConn(replay{data: bytes.NewReader(data)}, time.Minute)
		var head http1.Head
		if conn.ReadRequest(&head) != nil || head.Old { // net/http ignores Transfer-Encoding in HTTP/1.0
			return
		}
		body, relayed := conn.Body(&head), new(bytes.Buffer)
		if body.Send(relayed, []byte("POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"), true, func(int) {}) != nil {
			return
		}
		if want, ok := bodyOf(data); ok {
			if got, _ := bodyOf(relayed.Bytes()); !bytes.Equal(got, want) {
				t.Errorf("relayed %q, want %q", got, want)
			}
		}
	})
}

func bodyOf(request []byte) ([]byte, bool) {
	r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(request)))
	if err != nil {
		return nil, false
	}
	body, err := io.ReadAll(r.Body)
	return body, err == nil
}
