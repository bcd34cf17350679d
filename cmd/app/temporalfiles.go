package app

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"unicode"

	temporalclient "go.temporal.io/sdk/client"
	"go.temporal.io/sdk/contrib/envconfig"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"example.com/fairlead/internal/pkg/fileutil"
)

// reloadTemporalKey authenticates each call with the current content of $TEMPORAL_API_KEY_FILE, unless
// $TEMPORAL_API_KEY is set. The SDK then turns TLS on, as for any API key.
func reloadTemporalKey(options *temporalclient.Options) error {
	path := os.Getenv("TEMPORAL_API_KEY_FILE")
	if path == "" || os.Getenv("TEMPORAL_API_KEY") != "" {
		return nil
	}

	// An empty Secret means no key, as it does in $TEMPORAL_API_KEY.
	if content, err := os.ReadFile(path); err == nil && fileutil.Token(content) == "" { // #nosec G304 G703 -- named by the operator
		return nil
	}

	key, err := fileutil.OpenCredential("Temporal API key", path, func(content []byte) (string, error) {
		key := fileutil.Token(content)
		if key == "" || strings.ContainsFunc(key, unicode.IsControl) {
			return "", errors.New("it must contain only the key, on one line")
		}

		return key, nil
	})
	options.Credentials = temporalclient.NewAPIKeyDynamicCredentials(func(context.Context) (string, error) { return key(), nil })

	return err
}

// reloadTemporalTLS makes each handshake use the last valid client certificate and server CA.
func reloadTemporalTLS(options *temporalclient.ConnectionOptions, files *envconfig.ClientConfigTLS) error {
	config := options.TLS
	if config == nil || files == nil {
		return nil
	}

	if files.ClientCertPath != "" {
		var valid atomic.Pointer[tls.Certificate]
		valid.Store(&config.Certificates[0])

		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if certificate, err := tls.LoadX509KeyPair(files.ClientCertPath, files.ClientKeyPath); err != nil {
				slog.Error("the client certificate for Temporal is invalid; keeping the previous version", "error", err)
			} else {
				valid.Store(&certificate)
			}

			return valid.Load(), nil
		}
	}

	if files.ServerCACertPath == "" {
		return nil
	}

	roots, err := fileutil.OpenCredential("Temporal CA", files.ServerCACertPath, func(bundle []byte) (*x509.CertPool, error) {
		return fileutil.RootsWith(nil, bundle)
	})
	options.DialOptions = append(options.DialOptions, grpc.WithTransportCredentials(currentRoots{credentials.NewTLS(config), config, roots}))

	return err
}

// currentRoots is gRPC's own TLS, with the roots at the time of each handshake.
type currentRoots struct {
	credentials.TransportCredentials

	config *tls.Config
	roots  func() *x509.CertPool
}

func (c currentRoots) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	config := c.config.Clone()
	config.RootCAs = c.roots()

	return credentials.NewTLS(config).ClientHandshake(ctx, authority, conn)
}

func (c currentRoots) Clone() credentials.TransportCredentials { return c }
