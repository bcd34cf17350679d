package text_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/text"
)

func TestErrorsHaveTheKindOfFailureButNotTheServersText(t *testing.T) {
	const ok = "HTTP/1.1 200 OK\r\n"
	for response, want := range map[string]string{
		"HTTP/1.1 302 Found\r\nLocation: /100%/list?key=Marker\r\n\r\n": "redirects to an invalid URL",
		"HTTP/1.1 302 Found\r\nLocation: marker://host/\r\n\r\n":        "scheme other than http",
		"cannot GET /list?key=Marker\r\n\r\n":                           "malformed HTTP response",
		"Marker\r\n\r\n":                                                "malformed HTTP response",
		ok + "/list?key=Marker\r\n\r\n":                                 "malformed header",
		ok + " Marker: a\r\n\r\n":                                       "malformed header",
		ok + "Content-Length: Marker\r\n\r\n":                           "invalid HTTP response",
		ok + "Transfer-Encoding: Marker\r\n\r\n":                        "invalid HTTP response",
		ok + "Transfer-Encoding: chunked\r\n\r\n0\r\nMarker\r\n\r\n":    "malformed header",
		ok + "Content-Length: 99\r\n\r\nMarker":                         "unexpected EOF",
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_, _ = io.WriteString(conn, response)
				_ = conn.Close()
			}
		}))
		resp, err := server.Client().Get(server.URL + "/list?key=Marker")
		if err != nil {
			err = text.SafeHTTPError(err)
		} else {
			_, err = io.ReadAll(text.SafeBody(resp.Body))
			_ = resp.Body.Close()
		}
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(strings.ToLower(err.Error()), "marker") {
			t.Errorf("response %q: error %v, want %q without the marker", response, err, want)
		}
		server.Close()
	}
}

func TestNetworkErrorsNameTheHost(t *testing.T) {
	server := httptest.NewServer(nil)
	server.Close()
	_, err := server.Client().Get(server.URL + "/Marker")
	if got, want := text.SafeHTTPError(err).Error(), "dial tcp "+server.Listener.Addr().String()+": connect: connection refused"; got != want {
		t.Errorf("error %q, want %q", got, want)
	}
}
