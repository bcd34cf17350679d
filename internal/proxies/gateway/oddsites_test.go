package gateway

import (
	"bufio"
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/elazarl/goproxy"

	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// The hosts of every odd site. The targets file has a switch for the last two.
const (
	ordinaryHost   = "site.test"
	unverifiedHost = "unverified.test"
	tunneledHost   = "tunneled.test"
)

// oddSites is a gateway whose proxy reaches every host on loopback, and a CA for the sites there.
type oddSites struct {
	*testEnv
	root tls.Certificate
	// bundle is a file with the certificates of root and of the gateway's CA.
	bundle string
}

func newOddSites(t *testing.T) *oddSites {
	s := &oddSites{root: issue(nil, &x509.Certificate{Subject: pkix.Name{CommonName: "root"}, IsCA: true})}
	cert, key := filepath.Join(t.TempDir(), "ca.crt"), filepath.Join(t.TempDir(), "ca.key")
	check(EnsureAuthority(cert, key))
	s.bundle = writeFile(t, "bundle.pem", string(must(os.ReadFile(cert)))+encodePEM("CERTIFICATE", s.root.Leaf.Raw))
	targets := "targets: [{target: " + unverifiedHost + ", insecureSkipVerify: true}, {target: " + tunneledHost + ", intercept: false}]"
	s.testEnv = newTestEnvWith(t, targets, func(o *Options) {
		o.Authority = must(LoadAuthority(cert, key))
		o.TargetRoots = x509.NewCertPool()
		o.TargetRoots.AddCert(s.root.Leaf)
	})
	dial := func(network, address string) (net.Conn, error) {
		_, port, _ := net.SplitHostPort(address)
		return net.Dial(network, "127.0.0.1:"+port)
	}
	proxy := goproxy.NewProxyHttpServer()
	proxy.ConnectDial, proxy.Logger = dial, log.New(io.Discard, "", 0)
	proxy.Tr = &http.Transport{DialContext: func(_ context.Context, network, address string) (net.Conn, error) { return dial(network, address) }}
	s.add("a", serve(t, proxy.ServeHTTP).URL, 50)
	return s
}

// issue completes a template, and signs it with issuer or else with its own key.
func issue(issuer *tls.Certificate, template *x509.Certificate) tls.Certificate {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template.NotBefore, template.NotAfter, template.BasicConstraintsValid = time.Now().Add(-time.Hour), time.Now().Add(time.Hour), true
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	der := must(x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.Public(), issuer.PrivateKey))
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: must(x509.ParseCertificate(der))}
}

func siteTemplate(issuerURLs ...string) *x509.Certificate {
	return &x509.Certificate{Subject: pkix.Name{CommonName: "site"}, DNSNames: []string{ordinaryHost, unverifiedHost, tunneledHost}, IssuingCertificateURL: issuerURLs}
}

// rsaCertificate has the RSA key of net/http/httptest, because generating one is slow.
func (s *oddSites) rsaCertificate() tls.Certificate {
	server := httptest.NewTLSServer(nil)
	server.Close()
	c, template := server.TLS.Certificates[0], siteTemplate()
	template.NotBefore, template.NotAfter = s.root.Leaf.NotBefore, s.root.Leaf.NotAfter
	c.Certificate = [][]byte{must(x509.CreateCertificate(rand.Reader, template, s.root.Leaf, server.Certificate().PublicKey, s.root.PrivateKey))}
	c.Leaf = nil
	return c
}

func encodePEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// rawSite answers each connection's first request with fixed bytes, and closes the connection.
type rawSite struct {
	port string
	mu   sync.Mutex
	// requests holds the head of each request as it was sent, followed by its decoded body.
	requests []string
}

// startRawSite starts a site, with TLS unless config is nil.
func startRawSite(t *testing.T, config *tls.Config, response string) *rawSite {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	s := &rawSite{}
	_, s.port, _ = net.SplitHostPort(l.Addr().String())
	if config != nil {
		l = tls.NewListener(l, config)
	}
	var serving sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); serving.Wait() })
	serving.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			serving.Go(func() { s.serve(conn, response) })
		}
	})
	return s
}

func (s *rawSite) serve(conn net.Conn, response string) {
	defer func() { _ = conn.Close() }()
	var raw bytes.Buffer
	r, err := http.ReadRequest(bufio.NewReader(io.TeeReader(conn, &raw)))
	if err != nil {
		return
	}
	body, _ := io.ReadAll(r.Body)
	head, _, _ := strings.Cut(raw.String(), "\r\n\r\n")
	s.mu.Lock()
	s.requests = append(s.requests, head+"\r\n\r\n"+string(body))
	s.mu.Unlock()
	_, _ = io.WriteString(conn, response)
}

func (s *rawSite) takeRequests() (requests []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	requests, s.requests = s.requests, nil
	return requests
}

// startOpenSSL starts a TLS 1.2 site with features that Go's server lacks, and returns its port.
func (s *oddSites) startOpenSSL(t *testing.T, options ...string) string {
	c := s.rsaCertificate()
	port := testutil.ReservePort(t)
	identity := writeFile(t, "site.pem", encodePEM("CERTIFICATE", c.Certificate[0])+encodePEM("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(c.PrivateKey))))
	cmd := exec.CommandContext(t.Context(), "openssl", append([]string{"s_server", "-tls1_2", "-accept", "127.0.0.1:" + port, "-cert", identity}, options...)...)
	input, output := must(cmd.StdinPipe()), must(cmd.StdoutPipe())
	cmd.Stderr = cmd.Stdout
	check(cmd.Start())
	var reading sync.WaitGroup
	reading.Go(func() { renegotiateAndRespond(input, output) })
	t.Cleanup(func() { reading.Wait(); _ = cmd.Wait() })
	eventually.Until(t, "openssl listens", func() bool {
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		return err == nil && conn.Close() == nil
	})
	return port
}

// renegotiateAndRespond operates `openssl s_server -state`. With -www, the server prints no requests.
func renegotiateAndRespond(input io.Writer, output io.Reader) {
	requested := false
	for lines := bufio.NewScanner(output); lines.Scan(); {
		switch line := lines.Text(); {
		case strings.Contains(line, "GET / "):
			requested = true
			_, _ = io.WriteString(input, "r\n")
		case requested && strings.HasSuffix(line, "write finished"):
			requested = false
			_, _ = io.WriteString(input, statusOK+"Connection: close\r\n"+fixedOK)
		}
	}
}

const (
	skipSetting   = "insecureSkipVerify: true"
	tunnelSetting = "intercept: false"
	statusOK      = "HTTP/1.1 200 OK\r\n"
	fixedOK       = "Content-Length: 2\r\n\r\nok"
	chunkedOK     = "\r\n2\r\nok\r\n0\r\n\r\n"
)
