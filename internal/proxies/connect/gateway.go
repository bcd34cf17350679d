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

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/gateway"
	"example.com/fairlead/internal/proxies/gateway/http1"
	"example.com/fairlead/internal/proxies/hostname"
)

const (
	dialTimeout = 15 * time.Second
	// checkTimeout is long, because a server that is starting accepts connections before it responds.
	checkTimeout     = 90 * time.Second
	maxResponseBytes = 1 << 20
)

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

// findGateway returns the gateway of --gateway, or else asks the API. The first needs no access to the API.
func (o *options) findGateway(ctx context.Context) (*remote, error) {
	config, err := o.tlsConfig()
	if err != nil {
		return nil, err
	}
	token, err := readToken(o.TokenFile)
	if err != nil {
		return nil, err
	}
	found := client.Gateway{URL: o.gateway}
	if found.URL == "" {
		if found, err = o.askAPI(ctx, config, token); err != nil {
			return nil, err
		}
	}
	u, err := o.checkURL("the gateway", found.URL)
	if err != nil {
		return nil, err
	}

	return &remote{
		url: u, tls: config, user: o.user(), token: token, asked: o.gateway == "",
		reachesLoopback: found.ReachesLoopback && hostname.IsLoopback(u.Hostname()), reachesPrivate: found.ReachesPrivate,
	}, nil
}

func (o *options) askAPI(ctx context.Context, config *tls.Config, token string) (client.Gateway, error) {
	apiURL, err := o.checkURL("the API", o.URL)
	if err != nil {
		return client.Gateway{}, err
	}
	api, err := client.New(client.Options{URL: o.URL, Token: token, HTTPClient: httpClient(config), Patience: -1})
	if err != nil {
		return client.Gateway{}, err
	}
	found, err := api.Gateway(ctx, o.pool)
	if err != nil {
		return client.Gateway{}, fmt.Errorf("ask the API for the gateway: %w", explainTLS(err))
	}
	u, err := url.Parse(found.URL)
	switch {
	case err != nil || found.URL == "":
		return client.Gateway{}, errors.New("the API does not know the gateway's address; pass --gateway")
	case hostname.IsLoopback(u.Hostname()) && !hostname.IsLoopback(apiURL.Hostname()):
		// On this machine, that address belongs to another program.
		return client.Gateway{}, fmt.Errorf("the gateway listens only at %s on its own machine; start the server with --gateway-address, or pass --gateway", u.Host)
	}
	return found, nil
}

// checkURL parses the URL of a server that will get the token. Its errors omit the login of a pasted proxy URL.
func (o *options) checkURL(server, text string) (*url.URL, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Hostname() == "" || u.User != nil || u.Scheme != "http" && u.Scheme != "https":
		return nil, fmt.Errorf("the URL of %s must be https://HOST[:PORT] or http://HOST[:PORT], without a login", server)
	case u.Scheme == "http" && !o.allowPlaintext && !hostname.IsLoopback(u.Hostname()):
		return nil, fmt.Errorf("%s at %s has no TLS, so the token would travel unencrypted; enable TLS, or pass --allow-plaintext on a trusted network", server, u)
	}
	return u, nil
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
		return "", errors.New("no token; pass --token-file, or use sudo on the machine of `fairlead server`")
	}
	data, err := os.ReadFile(filepath.Clean(file))
	if err != nil {
		return "", fmt.Errorf("read the token: %w", err)
	}
	words := strings.Fields(strings.TrimPrefix(string(data), "\ufeff"))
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
	case response.Header.Get("Fairlead-Error") != "":
		return nil, fmt.Errorf("%s refused the login: %s", g.url, strings.TrimSpace(string(body)))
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

	// A gateway of 0.6.0 drops only the unknown fields that are listed as hop-by-hop.
	head = http1.AppendField(head, "Proxy-Connection", gateway.HeaderRun)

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
		return nil, fmt.Errorf("cannot reach the gateway at %s: %w", g.url, err)
	}
	return conn.(halfCloser), nil
}
