package app

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/metrics"

	"example.com/fairlead/internal/pkg/fileutil"
)

func TestCertificateChangesOnceItsKeyHasToo(t *testing.T) {
	certFile := filepath.Join(t.TempDir(), "tls.crt")
	keyFile := filepath.Join(t.TempDir(), "tls.key")
	pair := func(name string) (cert, key string) {
		private := ed25519.NewKeyFromSeed(bytes.Repeat([]byte(name), ed25519.SeedSize))
		template := &x509.Certificate{DNSNames: []string{name}}
		certDER, certErr := x509.CreateCertificate(strings.NewReader(strings.Repeat("1", 64)), template, template, private.Public(), private)
		keyDER, keyErr := x509.MarshalPKCS8PrivateKey(private)

		if err := errors.Join(certErr, keyErr); err != nil {
			t.Fatal(err)
		}

		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER})), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))
	}

	cert, key := pair("a")
	writePEM(t, certFile, cert)
	writePEM(t, keyFile, key)
	clock := clocktesting.NewFakeClock(time.Unix(0, 0))

	config, err := reloadingTLS(certFile, keyFile, slog.New(slog.DiscardHandler), clock)
	if err != nil {
		t.Fatal(err)
	}

	reads := counted(t, "certwatcher_read_certificate_total")
	failures := counted(t, "certwatcher_read_certificate_errors_total")
	cert, key = pair("b")

	for _, step := range []struct{ path, content, want string }{{certFile, cert, "a"}, {keyFile, key, "b"}} {
		writePEM(t, step.path, step.content)
		clock.Step(fileutil.ReloadInterval)

		served, err := config.GetCertificate(nil)
		if err != nil {
			t.Fatal(err)
		}

		if got := served.Leaf.DNSNames[0]; got != step.want {
			t.Errorf("after writing %s, the certificate is for %q, want %q", filepath.Base(step.path), got, step.want)
		}
	}

	reads = counted(t, "certwatcher_read_certificate_total") - reads
	failures = counted(t, "certwatcher_read_certificate_errors_total") - failures

	if reads != 2 || failures != 1 {
		t.Errorf("counted %v reads and %v failures, want 2 and 1", reads, failures)
	}
}

func counted(t *testing.T, name string) float64 {
	t.Helper()
	families, err := metrics.Registry.Gather()

	for _, family := range families {
		if family.GetName() == name {
			return family.GetMetric()[0].GetCounter().GetValue()
		}
	}
	t.Fatalf("the metric %s is missing: %v", name, err)

	return 0
}

func writePEM(t *testing.T, path, content string) {
	t.Helper()

	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}
