package gateway

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"

	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/localcert"
)

func TestClientsOfEveryCAWorkAfterARotation(t *testing.T) {
	s := newSite(t, "", func(http.ResponseWriter, *http.Request, string) {})
	newCA := func(name string) *localcert.Pair {
		return must(localcert.Issue(x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}, nil, nil))
	}
	cas := []*localcert.Pair{newCA("same"), newCA("same"), newCA("other")}

	cert := writeFile(t, "ca.crt", string(cas[0].CertPEM))
	key := writeFile(t, "ca.key", string(cas[0].KeyPEM))
	clock := clocktesting.NewFakeClock(time.Now())
	reloading := must(OpenAuthority(cert, key, slog.New(slog.DiscardHandler), clock))

	roots := x509.NewCertPool()
	roots.AddCert(s.server.Certificate())
	s.testEnv = s.replica(func(o *Options) {
		o.Authority = reloading
		o.TargetRoots = nil
		o.CurrentTargetRoots = func() *x509.CertPool { return roots }
	})

	replace := func(path string, content []byte, trusted []*localcert.Pair) {
		check(os.WriteFile(path, content, 0o600))
		clock.Step(fileutil.ReloadInterval)
		equal(t, "the served CA", reloading.Chain(), trusted[len(trusted)-1].Certificate.Certificate)

		for _, ca := range trusted {
			s.trust = &tls.Config{RootCAs: must(fileutil.RootsWith(nil, ca.CertPEM))}
			equal(t, "Go", fetch(s.client("http", "intercept,name=a"), "GET", secureShop, 1), []string{"200 ns/a"})

			out, err := exec.CommandContext(t.Context(), "curl", "-fsS", "--noproxy", "", "-x", "http://intercept:crawler-token@"+s.address,
				"--cacert", writeFile(t, "bundle", string(ca.CertPEM)), secureShop).CombinedOutput()
			if err != nil {
				t.Errorf("curl after %d CAs: %v: %s", len(trusted), err, out)
			}
		}
	}

	for i := 1; i < len(cas); i++ {
		replace(cert, cas[i].CertPEM, cas[:i])
		replace(key, cas[i].KeyPEM, cas[:i+1])
	}
}

func TestChangedClientsApplyToAnOpenConnection(t *testing.T) {
	var networks atomic.Pointer[Networks]

	w := newTestEnv(t, func(o *Options) { o.CurrentNetworks = func() Networks { return *networks.Load() } })
	w.stub("a", 10)
	w.stub("b", 10)

	c := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(&url.URL{Host: w.address})}}
	defer c.CloseIdleConnections()

	for _, step := range []struct{ entry, want string }{
		{"{cidr: 127.0.0.0/8, token: crawler-token, options: name=a}", "200 ns/a"},
		{"{cidr: 127.0.0.0/8, token: crawler-token, options: name=b}", "200 ns/b"},
		{"", "407  unauthorized"},
	} {
		networks.Store(new(must(LoadNetworks(writeFile(t, "clients.yaml", "clients: ["+step.entry+"]")))))
		equal(t, step.entry, fetch(c, "GET", shop, 1), []string{step.want})
	}
}
