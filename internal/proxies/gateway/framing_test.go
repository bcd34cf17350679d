package gateway

import (
	"bufio"
	"encoding/base64"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
)

func TestForbiddenFramingIsRefusedAndEndsTheConnection(t *testing.T) {
	w := newTestEnv(t)
	w.add("a", serveRaw(t, func(r rawRequest) string { t.Errorf("the proxy got %q", r.head); return page(200, "") }), 10)
	const chunked = "1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
	login := "Proxy-Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(anyProxy)) + "\r\n"
	for _, rest := range []string{
		"1.1\r\nHost: a\r\nTransfer-Encoding: identity\r\n\r\n",
		"1.1\r\nHost: a\r\nTransfer-Encoding:\r\n\r\n",
		"1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: identity\r\n" + chunkedOK,
		"1.1\r\nHost: a\r\nTransfer-Encoding: chunked, chunked\r\n" + chunkedOK,
		"1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\nContent-Length: 2\r\n" + chunkedOK,
		"1.0\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n" + chunkedOK,
		"1.1\r\nHost: a\r\nContent-Length:\r\n\r\n",
		"1.1\r\nHost: a\r\nContent-Length:\r\n" + fixedOK,
		"1.1\r\nHost: a\r\nContent-Length: +2\r\n\r\nok",
		"1.1\r\nHost: a\r\nHost: a\r\n\r\n", "1.1\r\nHost: a b\r\n\r\n", "1.1\r\n\r\n", "1.1x\r\nHost: a\r\n\r\n",
		chunked + "zz\r\n", chunked + " 2\r\nok\r\n0\r\n\r\n", chunked + "2\nok\r\n0\r\n\r\n", chunked + "2;a\rb\r\nok\r\n0\r\n\r\n",
		chunked + "1\r\nok\r\n0\r\n\r\n", chunked + "0\r\nGET / HTTP/1.1\r\n\r\n",
	} {
		conn := must(net.Dial("tcp", w.address))
		must(io.WriteString(conn, "POST "+shop+" HTTP/"+strings.Replace(rest, "\r\n", "\r\n"+login, 1)+"GET "+shop+" HTTP/1.1\r\nHost: a\r\n"+login+"\r\n"))
		reader := bufio.NewReader(conn)
		resp := must(http.ReadResponse(reader, nil))
		must(io.ReadAll(resp.Body))
		equal(t, rest, []string{resp.Status, resp.Header.Get(headerError), string(must(io.ReadAll(reader)))}, []string{"400 Bad Request", "invalid_request", ""})
		check(conn.Close())
	}
}

func TestLateBadChunkBlamesTheClient(t *testing.T) {
	w := newTestEnv(t)
	arrived := make(chan struct{})
	w.add("a", serveRaw(t, func(rawRequest) string { close(arrived); return "" }), 10)
	conn := w.write(anyProxy, http.MethodPost, shop, "Transfer-Encoding: chunked\r\n\r\n")
	<-arrived
	must(io.WriteString(conn, "zz\r\n"))
	resp := must(http.ReadResponse(bufio.NewReader(conn), nil))
	equal(t, "status and error", []string{resp.Status, resp.Header.Get(headerError)}, []string{"400 Bad Request", "invalid_request"})
}
