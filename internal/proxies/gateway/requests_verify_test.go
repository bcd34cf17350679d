//go:build verify

package gateway

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// nginx puts its SETTINGS and a static page's headers into one record, and with Certbot's settings, its session
// tickets are as small as SETTINGS.
func TestRequestsToNginxAreCounted(t *testing.T) {
	t.Parallel()

	curl := []string{localtest.Program(t, "curl"), "--disable", "--silent", "--fail", "--insecure", "--noproxy", "*"}
	node := []string{localtest.Program(t, "node"), "testdata/batches.js"}

	for name, settings := range map[string]string{
		"TLS 1.3": "ssl_protocols TLSv1.3;",
		"TLS 1.2": "ssl_protocols TLSv1.2;",
		"Certbot": "ssl_protocols TLSv1.2 TLSv1.3; ssl_session_cache shared:tls:1m; ssl_session_tickets off;",
	} {
		t.Run(name, func(t *testing.T) {
			http1, http2 := startNginx(t, settings)

			for _, tt := range []struct {
				name, socket string
				client       []string
				path         string
				want         int
			}{
				{"HTTP/1.1, one page", http1, curl, "/p/1", 1},
				{"HTTP/1.1, short requests", http1, curl, "/p/[1-4]", 4},
				{"HTTP/1.1, long requests", http1, curl, "/p/[1-4]?" + strings.Repeat("x", 200), 4},
				{"HTTP/1.1, a static page", http1, curl, "/shop.html?[1-4]", 4},
				{"HTTP/2, one page", http2, curl, "/products/category/item-1", 1},
				{"HTTP/2, one at a time", http2, curl, "/products/category/item-number-[1-4]", 4},
				{"HTTP/2, batches after a static page", http2, node, "/shop.html", 21},
				{"HTTP/2, batches after a dynamic page", http2, node, "/p/1", 21},
			} {
				a := observeClient(t, tt.socket, tt.client, tt.path)
				equal(t, tt.name+": requests", a.total, tt.want)
				equal(t, tt.name+": multiplexed", a.multiplexed, tt.socket == http2)
			}
		})
	}
}

// startNginx returns the Unix sockets of a server without HTTP/2 and of one with it. Both serve /shop.html from a
// file. The backend serves the rest, and answers the requests under /batch/ only when ten of them are in progress.
func startNginx(t *testing.T, settings string) (http1, http2 string) {
	var batched atomic.Int32

	full := make(chan struct{}, 10)
	backend := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/batch/") {
			if batched.Add(1)%10 == 0 {
				for range 10 {
					full <- struct{}{}
				}
			}

			<-full
		}

		_, _ = w.Write(make([]byte, 500))
	})

	// The path of t.TempDir can be too long for a socket.
	dir := must(os.MkdirTemp("", "nginx"))

	t.Cleanup(func() { check(os.RemoveAll(dir)) })

	http1 = filepath.Join(dir, "http1")
	http2 = filepath.Join(dir, "http2")

	for name, content := range map[string]string{
		"shop.html": strings.Repeat("x", 3000),
		"site.pem":  testCertificate(),
		"nginx.conf": fmt.Sprintf(`daemon off; master_process off; pid nginx.pid; error_log stderr;
			events {}
			http {
				access_log off; sendfile on;
				client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
				ssl_certificate site.pem; ssl_certificate_key site.pem; %s
				server {
					listen unix:%s ssl;
					listen unix:%s ssl http2;
					location = /shop.html { root .; }
					location / { proxy_pass %s; }
				}
			}`, settings, http1, http2, backend.URL),
	} {
		check(os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}

	cmd := exec.CommandContext(t.Context(), localtest.Program(t, "nginx"), "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	cmd.Stderr = os.Stderr
	check(cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })

	eventually.Until(t, "nginx listens", func() bool {
		conn, err := net.Dial("unix", http2)

		return err == nil && conn.Close() == nil
	})

	return http1, http2
}

// testCertificate returns httptest's certificate and key as PEM.
func testCertificate() string {
	server := httptest.NewTLSServer(nil)
	defer server.Close()

	pair := server.TLS.Certificates[0]

	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(pair.PrivateKey))}))
}

// distant holds a TLS 1.3 client's Finished message until its first data follows. A busy or distant server reads both
// at once, and then answers the request in the record of its SETTINGS.
type distant struct {
	io.Writer
	held []byte
}

func (d *distant) Write(p []byte) (int, error) {
	const changeCipherSpec = 0x14

	d.held = append(d.held, p...)
	if d.held[0] == changeCipherSpec && len(d.held) <= 2*recordHeader+1+finishedSHA384 {
		return len(p), nil
	}

	_, err := d.Writer.Write(d.held)
	d.held = nil

	return len(p), err
}

// observeClient runs a client with the URL of a path as its last argument, and returns the activity of its connection.
func observeClient(t *testing.T, socket string, client []string, path string) *activity {
	a := &activity{clock: clocktesting.NewFakeClock(time.Now())}
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	site := observed{must(net.Dial("unix", socket)), a}

	var relay sync.WaitGroup

	relay.Go(func() {
		defer func() { _ = site.Close() }()

		if conn, err := l.Accept(); err == nil {
			relay.Go(func() { _, _ = io.Copy(conn, site) })

			_, _ = io.Copy(&distant{Writer: site}, conn)
			_ = conn.Close()
		}
	})

	cmd := exec.CommandContext(t.Context(), client[0], client[1:]...)
	cmd.Args = append(cmd.Args, "https://"+l.Addr().String()+path)
	cmd.Stderr = os.Stderr

	if err := cmd.Run(); err != nil {
		t.Errorf("%s: %v", cmd, err)
	}

	check(l.Close())
	relay.Wait()

	return a
}
