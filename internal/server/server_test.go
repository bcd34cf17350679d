package server

import (
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestServerRejectsFlagsBeforeItCreatesState(t *testing.T) {
	for flags, want := range map[string]string{
		"--http-address=:8090":                             "pass --tls-cert-file, or --allow-plaintext",
		"--http-address=proxy.example:8090":                "pass --tls-cert-file, or --allow-plaintext",
		"--gateway-address=0.0.0.0:8091":                   "pass --gateway-tls-cert, or --allow-plaintext",
		"--gateway-address=[::]:8091":                      "pass --gateway-tls-cert, or --allow-plaintext",
		"--tls-cert-file=absent.pem --tls-key-file=absent": "load the certificate",
		"--gateway-tls-cert=absent.pem":                    "load the certificate",
		"--only=addons":                                    "requires --kubeconfig",
		"--keep-backups=0":                                 "must be at least 1",
		"--temporal-max-size=256":                          "must be at least 4Mi",
		"--clean":                                          "unknown flag",
		"--echo-port=8085":                                 "unknown flag",
	} {
		dir := filepath.Join(t.TempDir(), "state")
		cmd := Command("dev", nil)
		cmd.SetArgs(append(strings.Fields(flags), "--state-dir", dir, "--bin-dir", t.TempDir()))
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		if err := cmd.ExecuteContext(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error = %v, want %q", flags, err, want)
		}
		if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: the state directory was created", flags)
		}
	}
}

func TestPrintedHostIsOneThatTheCertificateIsValidFor(t *testing.T) {
	named := &x509.Certificate{DNSNames: []string{"*.example.com", "proxy.example.com"}, IPAddresses: []net.IP{net.IPv4(10, 0, 0, 5)}}
	for _, tt := range []struct {
		certificate *x509.Certificate
		host, want  string
	}{
		{named, "", "proxy.example.com"},
		{named, "10.0.0.6", "proxy.example.com"},
		{named, "10.0.0.5", "10.0.0.5"},
		{&x509.Certificate{IPAddresses: named.IPAddresses}, "::", "10.0.0.5"},
		{&x509.Certificate{DNSNames: named.DNSNames[:1]}, "10.0.0.6", "10.0.0.6"},
	} {
		if got := certifiedHost(tt.certificate, tt.host); got != tt.want {
			t.Errorf("listening on %q: got %s, want %s", tt.host, got, tt.want)
		}
	}
}

func TestServerHasTheProbeURLOfTheChart(t *testing.T) {
	values, err := os.ReadFile("../../deploy/charts/fairlead/values.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(values), "\ndefaultProbeURL: "+defaultProbeURL+"\n") {
		t.Errorf("the chart's defaultProbeURL is not %s", defaultProbeURL)
	}
}
