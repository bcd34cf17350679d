package app

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	temporalclient "go.temporal.io/sdk/client"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/localcert"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/gateway"
)

func TestTemporalKeyAndCAAreReloaded(t *testing.T) {
	// The frontend rejects each call, and quotes its key.
	frontend := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, s grpc.ServerStream) error {
		return status.Errorf(codes.InvalidArgument, "%s", metadata.ValueFromIncomingContext(s.Context(), "authorization"))
	}))
	old, oldCA := serveSelfSigned(t, frontend, "127.0.0.1")
	renewed, renewedCA := serveSelfSigned(t, frontend, "127.0.0.1")

	dir := t.TempDir()
	t.Setenv("TEMPORAL_API_KEY", "")
	t.Setenv("TEMPORAL_API_KEY_FILE", mount(t, dir, "key", "first\n"))
	t.Setenv("TEMPORAL_TLS_SERVER_CA_CERT_PATH", mount(t, dir, "ca.crt", oldCA))

	options, err := temporalFromEnv()
	if err != nil {
		t.Fatal(err)
	}

	expect := func(address, want string) {
		options.HostPort = address

		eventually.Until(t, want, func() bool {
			_, err := temporalclient.DialContext(t.Context(), options)

			return err != nil && strings.Contains(err.Error(), want)
		})
	}
	expect(old, "[Bearer first]")

	mount(t, dir, "key", "second")
	mount(t, dir, "ca.crt", renewedCA)
	expect(renewed, "[Bearer second]")
	expect(old, "unknown authority")

	t.Setenv("TEMPORAL_API_KEY", "own")

	if options, err = temporalFromEnv(); err != nil {
		t.Fatal(err)
	}

	expect(renewed, "[Bearer own]")
}

func TestAPICAIsReloaded(t *testing.T) {
	old, oldCA := serveSelfSigned(t, http.NotFoundHandler(), "127.0.0.1")
	renewed, renewedCA := serveSelfSigned(t, http.NotFoundHandler(), "127.0.0.1")
	misnamed, misnamedCA := serveSelfSigned(t, http.NotFoundHandler(), "127.0.0.2")

	dir := t.TempDir()
	mount(t, dir, "ca.crt", oldCA)
	t.Setenv("SSL_CERT_DIR", t.TempDir()+":"+dir)

	c := http.Client{Transport: fileutil.APITransport(&http.Transport{})}
	get := func(address string) error {
		resp, err := c.Get("https://" + address)
		if err != nil {
			return err
		}

		return resp.Body.Close()
	}

	if err := get(renewed); !errors.As(err, &x509.UnknownAuthorityError{}) {
		t.Fatalf("before the rotation: error = %v, want an unknown authority", err)
	}

	mount(t, dir, "ca.crt", renewedCA+misnamedCA)
	eventually.Until(t, "the new CA is trusted", func() bool { return get(renewed) == nil })

	if err := get(old); err != nil {
		t.Errorf("a replica with the previous certificate: %v", err)
	}

	if err := get(misnamed); !errors.As(err, &x509.HostnameError{}) {
		t.Errorf("a certificate for another address: error = %v, want a wrong name", err)
	}
}

func TestTokenFileOfAGatewayClientIsReloaded(t *testing.T) {
	t.Parallel()

	dir := t.TempDir()
	mount(t, dir, "token", "first")
	files := gatewayFiles{clients: mount(t, dir, "clients.yaml", "clients: [{cidr: 127.0.0.0/8, tokenFile: token}]")}

	current, err := files.openClients()
	if err != nil {
		t.Fatal(err)
	}

	want, _ := gateway.LoadNetworks(files.clients)
	mount(t, dir, "token", "")

	if got := current(); !reflect.DeepEqual(got, want) {
		t.Fatalf("with an empty token file: networks = %v, want the previous ones", got)
	}

	mount(t, dir, "token", "second")
	want, _ = gateway.LoadNetworks(files.clients)
	eventually.Until(t, "the new token is used", func() bool { return reflect.DeepEqual(current(), want) })
}

func mount(t *testing.T, dir, name, content string) string {
	t.Helper()

	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}

	return path
}

// serveSelfSigned serves h on loopback, with a new certificate for ip.
func serveSelfSigned(t *testing.T, h http.Handler, ip string) (address, certificate string) {
	t.Helper()

	pair, err := localcert.Issue(x509.Certificate{IPAddresses: []net.IP{net.ParseIP(ip)}}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}

	server := httptest.NewUnstartedServer(h)
	server.EnableHTTP2 = true
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair.Certificate}}
	server.StartTLS()
	t.Cleanup(server.Close)

	return server.Listener.Addr().String(), string(pair.CertPEM)
}
