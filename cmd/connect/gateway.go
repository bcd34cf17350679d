package connect

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/proxies/gateway"
	"example.com/fairlead/internal/proxies/gateway/http1"
)

const (
	dialTimeout = 15 * time.Second
	// checkTimeout is long, because a server that is starting accepts connections before it responds.
	checkTimeout     = 90 * time.Second
	maxResponseBytes = 1 << 20
)

var errRefused = errors.New("refused the login")

// remote is a gateway and the login for it.
type remote struct {
	url         *url.URL
	tls         *tls.Config
	user, token string
	// reachesLoopback is true if a proxy fetches from this machine's loopback interface, as in `fairlead dev`.
	reachesLoopback bool
	// reachesPrivate is true if the proxies are on a private network, and asked if the API has said so or not.
	reachesPrivate, asked bool
	// run is the value of gateway.HeaderRun.
	run string
}

func (o *options) tlsConfig() (*tls.Config, error) {
	// Each connection of the crawler has its own to the gateway, so sessions are worth resuming.
	config := &tls.Config{MinVersion: tls.VersionTLS12, ClientSessionCache: tls.NewLRUClientSessionCache(0)}
	if o.caFile == "" {
		return config, nil
	}
	certificates, err := os.ReadFile(filepath.Clean(o.caFile))
	if err != nil {
		return nil, errors.New("--ca-file: " + err.Error()) // not wrapped, or Explain would blame the token file
	}
	if config.RootCAs, err = x509.SystemCertPool(); err != nil {
		config.RootCAs = x509.NewCertPool()
	}
	if !config.RootCAs.AppendCertsFromPEM(certificates) {
		return nil, fmt.Errorf("--ca-file: %s contains no PEM certificate", o.caFile)
	}
	return config, nil
}

// readToken reads the file once, so that it may be a pipe.
func readToken(file string) (string, error) {
	if file == "" {
		return "", errors.New("no token; pass --token-file or set $FAIRLEAD_TOKEN_FILE. With the chart, `helm get notes` has the commands for the token " +
			"and both port forwards; on the machine of `fairlead server`, use sudo")
	}
	data, err := os.ReadFile(filepath.Clean(file))
	if err != nil {
		return "", fmt.Errorf("read the token: %w", err)
	}

	words := strings.Fields(fileutil.Token(data))
	if len(words) != 1 || strings.ContainsRune(words[0], 0) {
		return "", fmt.Errorf("token file %s must contain only the token, in UTF-8", file)
	}
	return words[0], nil
}

// httpClient ignores the proxy variables, and follows no redirect, which could take the token elsewhere.
func httpClient(config *tls.Config) *http.Client {
	return &http.Client{
		Transport:     &http.Transport{TLSClientConfig: config, DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Timeout:       checkTimeout,
	}
}

func explainTLS(err error) error {
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
		return fmt.Errorf("%w; for a private certificate, pass --ca-file", err)
	}
	return err
}

// checkLogin has the gateway verify the login with more options, and returns the gateway's CA.
func (g *remote) checkLogin(ctx context.Context, more string) (ca []byte, err error) {
	return g.get(ctx, gateway.PathCA, gateway.ContentTypeCA, more)
}

// get requests a path of the gateway itself.
func (g *remote) get(ctx context.Context, path, contentType, more string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, g.url.Scheme+"://"+g.url.Host+path, http.NoBody)
	if err != nil {
		return nil, err
	}

	request.Header.Set("Proxy-Authorization", g.authorization(more))
	request.Header.Set(gateway.HeaderRun, g.run)

	response, err := httpClient(g.tls).Do(request)
	if err != nil { // not wrapped, or Explain would blame the API
		return nil, fmt.Errorf("cannot reach the gateway at %s (--gateway sets another address): %s", g.url, explainTLS(err).Error())
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	switch {
	case err != nil:
		return nil, fmt.Errorf("read %s of the gateway at %s: %w", path, g.url, err)
	case response.Header.Get("Fairlead-Error") != "" && strings.Contains(string(body), "interception is not enabled"):
		return nil, errNoCA // released gateways give this refusal no code of its own
	case response.Header.Get("Fairlead-Error") != "":
		return nil, fmt.Errorf("%s %w: %s", g.url, errRefused, strings.TrimSpace(string(body)))
	case response.StatusCode != http.StatusOK || response.Header.Get("Content-Type") != contentType:
		return nil, fmt.Errorf("%s is not a Fairlead gateway: it responds to %s with %s", g.url, path, response.Status)
	}
	return body, nil
}

// authorization returns the Proxy-Authorization header for the flags' options and more, which may be "".
func (g *remote) authorization(more string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(g.user+","+more+":"+g.token))
}

// appendLogin appends the fields that identify the token and the run to a request's head.
func (g *remote) appendLogin(head []byte, more string) []byte {
	head = http1.AppendField(head, "Proxy-Authorization", g.authorization(more))

	return http1.AppendField(head, gateway.HeaderRun, g.run)
}

// halfCloser is a TCP or TLS connection.
type halfCloser interface {
	net.Conn
	CloseWrite() error
}

func (g *remote) dial(ctx context.Context) (halfCloser, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	dial := new(net.Dialer).DialContext
	if g.url.Scheme == "https" {
		dial = (&tls.Dialer{Config: g.tls}).DialContext
	}
	conn, err := dial(ctx, "tcp", net.JoinHostPort(g.url.Hostname(), cmp.Or(g.url.Port(), g.url.Scheme)))
	if err != nil {
		return nil, err
	}
	return conn.(halfCloser), nil
}
