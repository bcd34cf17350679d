package gateway

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

// Go's client refuses every transfer coding but chunked.
func TestTransferCodingIsDecoded(t *testing.T) {
	text := strings.Repeat("a page that is longer than one buffer\n", 5000)
	pack := func(open func(io.Writer) io.WriteCloser) string {
		var packed bytes.Buffer
		w := open(&packed)
		must(io.WriteString(w, text))
		check(w.Close())
		return packed.String()
	}
	chunked := func(coding, body string) string {
		return fmt.Sprintf("Transfer-Encoding: %s, chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", coding, len(body), body)
	}
	gzipped := pack(func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) })
	for name, tt := range map[string]struct {
		response string
		err      error
	}{
		"gzip":        {response: chunked("gzip", gzipped)},
		"deflate":     {response: chunked("deflate", pack(func(w io.Writer) io.WriteCloser { return zlib.NewWriter(w) }))},
		"raw deflate": {response: chunked("deflate", pack(func(w io.Writer) io.WriteCloser { return must(flate.NewWriter(w, 1)) }))},
		"mislabeled":  {response: chunked("gzip", text)},
		"truncated":   {chunked("gzip", gzipped[:len(gzipped)/2]), io.ErrUnexpectedEOF},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestEnv(t)
			w.add("a", serveRaw(t, always("HTTP/1.1 200 OK\r\n"+tt.response)), 10)
			resp, _ := w.send(anyProxy, http.MethodGet, shop, "\r\n")
			body, err := io.ReadAll(resp.Body)
			equal(t, "error", fmt.Sprint(err), fmt.Sprint(tt.err))
			equal(t, "complete", string(body) == text, tt.err == nil)
		})
	}
}
