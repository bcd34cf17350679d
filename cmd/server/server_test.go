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

	"github.com/spf13/pflag"
)

func TestServerRejectsFlagsBeforeItCreatesState(t *testing.T) {
	for flags, want := range map[string]string{
		"--http-address=:8090":                             "pass --tls-cert-file, or --allow-plaintext",
		"--http-address=proxy.example:8090":                "pass --tls-cert-file, or --allow-plaintext",
		"--gateway-address=0.0.0.0:8091":                   "pass --gateway-tls-cert, or --allow-plaintext",
		"--gateway-address=[::]:8091":                      "pass --gateway-tls-cert, or --allow-plaintext",
		"--tls-cert-file=absent.pem --tls-key-file=absent": "load the certificate",
		"--gateway-tls-cert=absent.pem":                    "fairlead restore BACKUP --files-only",
		"--gateway-tls-cert=server_test.go":                "load the certificate",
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

func TestHelpLeadsWithTheFlagsOfTheGuide(t *testing.T) {
	guide, err := os.ReadFile("../../docs/operations/server.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(guide), "## Serve other machines")
	section, _, _ = strings.Cut(section, "\n## ")
	cmd := Command("dev", nil)
	common, other, _ := strings.Cut(cmd.UsageString(), "Other Flags:")
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		row := "\n      --" + f.Name + " "

		if strings.Count(common+other, row) != 1 && !f.Hidden {
			t.Errorf("the help does not list --%s once", f.Name)
		}
		if strings.Contains(section, "--"+f.Name+" ") && !strings.Contains(common, row) {
			t.Errorf("the guide uses --%s, which is not among the common flags", f.Name)
		}
	})
	if !strings.Contains(section, "--http-address ") {
		t.Error("the guide's section on other machines has moved")
	}
}
