package reload

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
)

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestLastValidContentStaysInEffect(t *testing.T) {
	var log bytes.Buffer
	clock := clocktesting.NewFakeClock(time.Unix(0, 0))
	f := &File[int]{
		Kind: "number", Path: filepath.Join(t.TempDir(), "n"), Log: slog.New(slog.NewTextHandler(&log, nil)), Clock: clock,
		Parse: func(data []byte) (int, error) { return strconv.Atoi(string(data)) },
	}
	if err := f.Open(); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("Open() of a missing file = %v, want fs.ErrNotExist", err)
	}
	write(t, f.Path, "1")
	if err := f.Open(); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		name, content string
		after         time.Duration
		settle        bool
		want, errors  int
		invalid       bool
	}{
		{name: "too early", content: "2", after: Interval - 1, want: 1},
		{name: "changed", content: "2", after: 1, want: 2},
		{name: "invalid", content: "x", after: Interval, want: 2, errors: 1, invalid: true},
		{name: "still invalid", content: "x", after: Interval, want: 2, errors: 1, invalid: true},
		{name: "deleted", after: Interval, want: 2, errors: 2, invalid: true},
		{name: "restored", content: "2", after: Interval, want: 2, errors: 2},
		{name: "half written", content: "3", after: Interval, settle: true, want: 2, errors: 2},
		{name: "written", content: "34", after: Interval, settle: true, want: 2, errors: 2},
		{name: "settled", content: "34", after: Interval, settle: true, want: 34, errors: 2},
	} {
		if step.content != "" {
			write(t, f.Path, step.content)
		} else if err := os.Remove(f.Path); err != nil {
			t.Fatal(err)
		}
		f.Settle = step.settle
		clock.Step(step.after)
		got, logged := f.Current(), strings.Count(log.String(), "level=ERROR")
		if got != step.want || logged != step.errors || (f.Err() != nil) != step.invalid {
			t.Errorf("value = %d, Err() = %v, %d errors logged; want %+v", got, f.Err(), logged, step)
		}
	}
}

func TestCertificateChangesOnceItsKeyHasToo(t *testing.T) {
	certFile, keyFile := filepath.Join(t.TempDir(), "tls.crt"), filepath.Join(t.TempDir(), "tls.key")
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
	write(t, certFile, cert)
	write(t, keyFile, key)
	clock := clocktesting.NewFakeClock(time.Unix(0, 0))
	config, err := TLS(certFile, keyFile, slog.New(slog.DiscardHandler), clock)
	if err != nil {
		t.Fatal(err)
	}
	reads, failures := counted(t, "certwatcher_read_certificate_total"), counted(t, "certwatcher_read_certificate_errors_total")
	cert, key = pair("b")
	for _, step := range []struct{ path, content, want string }{{certFile, cert, "a"}, {keyFile, key, "b"}} {
		write(t, step.path, step.content)
		clock.Step(Interval)
		served, err := config.GetCertificate(nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := served.Leaf.DNSNames[0]; got != step.want {
			t.Errorf("after writing %s, the certificate is for %q, want %q", filepath.Base(step.path), got, step.want)
		}
	}
	reads, failures = counted(t, "certwatcher_read_certificate_total")-reads, counted(t, "certwatcher_read_certificate_errors_total")-failures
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
