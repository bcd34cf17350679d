package bench

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
)

// The target port of a tunnel selects what the upstream serves in it.
const (
	httpPort  = ":80"
	httpsPort = ":443"
	bulkPort  = ":19" // 1 MiB for each byte received
)

const pageSize, bulkSize = 1 << 10, 1 << 20

var (
	pageResponse = fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: %d\r\n\r\n%s", pageSize, strings.Repeat("x", pageSize))
	bulkResponse = make([]byte, bulkSize)
)

// front is a forward proxy in front of the upstreams.
type front struct {
	*running
	name, address, login string
	// roots verify the certificates of an intercepting front.
	roots *x509.CertPool
}

// frontConn is an HTTP client connection. It is minimal so that the front under test gets most of the CPU.
type frontConn struct {
	net.Conn
	reader *bufio.Reader
	// login is the Proxy-Authorization line. It is empty inside a tunnel.
	login string
}

// benchHost returns a name that only the upstreams serve. Nothing resolves it.
func benchHost(i int) string { return "host" + strconv.Itoa(i) + ".test" }

func basicLogin(user string) string { return loginWithToken(user, "token") }

func loginWithToken(user, token string) string {
	return "Proxy-Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+token)) + "\r\n"
}

func (f front) dial() (*frontConn, error) {
	conn, err := net.Dial("tcp", f.address)
	return &frontConn{conn, bufio.NewReader(conn), f.login}, err
}

func (f front) tunnel(host, port string) (*frontConn, error) {
	c, err := f.dial()
	if err != nil {
		return nil, err
	}
	if _, err := c.send("CONNECT "+host+port, host+port); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	c.login = ""
	return c, nil
}

func (f front) tunnelTLS() (*frontConn, error) {
	c, err := f.tunnel(benchHost(0), httpsPort)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(c.Conn, &tls.Config{ServerName: benchHost(0), RootCAs: f.roots, MinVersion: tls.VersionTLS13})
	return &frontConn{Conn: conn, reader: bufio.NewReader(conn)}, conn.Handshake()
}

// getThroughTunnel fetches one page over a new connection and tunnel.
func (f front) getThroughTunnel(host string) error {
	c, err := f.tunnel(host, httpPort)
	if err != nil {
		return err
	}
	return errors.Join(c.request("GET /", host), c.Close())
}

func (c *frontConn) get(host string) error { return c.request("GET http://"+host+"/", host) }

// request fails unless the response is a whole page.
func (c *frontConn) request(line, host string) error {
	resp, err := c.send(line, host)
	if err != nil {
		return err
	}
	n, err := io.Copy(io.Discard, resp.Body)
	if err == nil && n != pageSize {
		err = fmt.Errorf("%s: the body has %d bytes", line, n)
	}
	return err
}

func (c *frontConn) send(line, host string) (*http.Response, error) {
	if _, err := io.WriteString(c.Conn, line+" HTTP/1.1\r\nHost: "+host+"\r\n"+c.login+"\r\n"); err != nil {
		return nil, err
	}
	resp, err := http.ReadResponse(c.reader, nil)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s %v", line, resp.Status, resp.Header)
	}
	return resp, err
}

var bulkBuffers = sync.Pool{New: func() any { return new([bulkSize]byte) }}

func (c *frontConn) download() error {
	if _, err := c.Write([]byte{0}); err != nil {
		return err
	}
	buffer := bulkBuffers.Get().(*[bulkSize]byte)
	defer bulkBuffers.Put(buffer)
	_, err := io.ReadFull(c.reader, buffer[:])
	return err
}

// startUpstream runs a minimal proxy that answers every request itself instead of forwarding it.
func (w *world) startUpstream(site tls.Certificate) (address string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	w.must("start an upstream", err)
	config := &tls.Config{Certificates: []tls.Certificate{site}, MinVersion: tls.VersionTLS12}
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			serving.Go(func() { serveUpstream(conn, config) })
		}
	})
	// Cleanups run in reverse order, so the programs that hold connections have stopped by then.
	w.tb.Cleanup(func() {
		_ = listener.Close()
		serving.Wait()
	})
	return listener.Addr().String()
}

func serveUpstream(conn net.Conn, config *tls.Config) {
	defer func() { _ = conn.Close() }()
	reader := bufio.NewReader(conn)
	for req, err := http.ReadRequest(reader); err == nil; req, err = http.ReadRequest(reader) {
		if req.Method != http.MethodConnect {
			_, _ = conn.Write(pageResponse) // If this write fails, so does the next read.
			continue
		}
		_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
		switch {
		case strings.HasSuffix(req.Host, httpsPort):
			conn = tls.Server(conn, config)
			reader.Reset(conn)
		case strings.HasSuffix(req.Host, bulkPort):
			for _, err := reader.ReadByte(); err == nil; _, err = reader.ReadByte() {
				_, _ = conn.Write(bulkResponse)
			}
			return
		}
	}
}
