//go:build verify

package install

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"example.com/fairlead/internal/pkg/testutil"
)

func TestAPIRequiresDiscoveryTokenAndReloadsItsCertificate(t *testing.T) {
	t.Parallel()
	in := newInstallation(t, "TEMPORAL_ADDRESS="+testutil.ReserveAddress(t))
	cert := issue(t, t.TempDir(), "127.0.0.1")
	address := testutil.ReserveAddress(t)
	api := in.api(address, cert, "--leases", filepath.Join(t.TempDir(), "leases.db"))
	awaitOK(t, cert.client(), api.readyURL)
	for token, want := range map[string]int{"": 401, "wrong": 401, apiToken: 200} {
		if code, body := get(cert.client(), "https://"+address+"/v1/proxies", "Authorization", "Bearer "+token); code != want {
			t.Errorf("token %q: got %d %s, want %d", token, code, body, want)
		}
	}
	renewed := issue(t, cert.dir, "127.0.0.1")
	awaitOK(t, renewed.client(), api.readyURL)
}

// certificate is a self-signed certificate that is valid for both servers and clients.
type certificate struct {
	dir string
	// config presents this certificate, and requires the peer to present the same one.
	config *tls.Config
}

func issue(t *testing.T, dir, host string) certificate {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	check(t, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: host}, NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
	}
	if ip := net.ParseIP(host); ip != nil {
		template.IPAddresses = []net.IP{ip}
	} else {
		template.DNSNames = []string{host}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	check(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	check(t, err)
	c := certificate{dir: dir}
	check(t, os.WriteFile(c.certFile(), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	check(t, os.WriteFile(c.keyFile(), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	pair, err := tls.LoadX509KeyPair(c.certFile(), c.keyFile())
	check(t, err)
	roots := x509.NewCertPool()
	roots.AddCert(pair.Leaf)
	c.config = &tls.Config{
		Certificates: []tls.Certificate{pair}, ServerName: host, RootCAs: roots, ClientCAs: roots, ClientAuth: tls.RequireAndVerifyClientCert,
	}
	return c
}

func (c certificate) certFile() string { return filepath.Join(c.dir, "tls.crt") }
func (c certificate) keyFile() string  { return filepath.Join(c.dir, "tls.key") }

func (c certificate) client() *http.Client {
	return &http.Client{Transport: &http.Transport{TLSClientConfig: c.config, DisableKeepAlives: true}}
}

// temporalEnv configures mTLS toward the Temporal frontend at address.
func (c certificate) temporalEnv(address string) []string {
	return []string{
		"TEMPORAL_ADDRESS=" + address,
		"TEMPORAL_TLS_SERVER_NAME=" + c.config.ServerName,
		"TEMPORAL_TLS_SERVER_CA_CERT_PATH=" + c.certFile(),
		"TEMPORAL_TLS_CLIENT_CERT_PATH=" + c.certFile(),
		"TEMPORAL_TLS_CLIENT_KEY_PATH=" + c.keyFile(),
	}
}
