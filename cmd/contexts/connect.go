package contexts

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"syscall"

	"example.com/fairlead/api/client"
	"example.com/fairlead/cmd/cli/explain"
	"example.com/fairlead/internal/pkg/plaintext"
)

// Connect returns the URL, token and HTTP client with which to call the context's API. It calls warn if the token can
// only read.
func (c *Context) Connect(ctx context.Context, warn func(...any)) (client.Options, error) {
	if c.Kube != nil {
		in, err := connectToChart(ctx, c.Kube, warn)

		return in.api, err
	}

	config := &tls.Config{MinVersion: tls.VersionTLS12}

	if c.CAFile != "" {
		certificates, err := os.ReadFile(c.CAFile)
		if err != nil {
			return client.Options{}, fmt.Errorf("read the CA: %w", err)
		}

		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(certificates) {
			return client.Options{}, fmt.Errorf("%s contains no PEM certificate", c.CAFile)
		}
	}

	transport := plaintext.Guard(&http.Transport{TLSClientConfig: config}, c.AllowPlaintext)

	return client.Options{URL: c.URL, TokenFile: c.TokenFile, HTTPClient: &http.Client{Transport: transport}}, nil
}

// Explain names the context in connection and authentication errors, and returns others unchanged.
func (c *Context) Explain(err error) error {
	_, isUnreachable := errors.AsType[*url.Error](err)
	isRefused := errors.Is(err, client.ErrUnauthorized) || errors.Is(err, client.ErrForbidden)

	switch {
	case c.remedy(err) != "":
		return fmt.Errorf("context %s: %w", c.Name, explain.WithRemedy(err, c.remedy(err)))
	case isRefused && c.Kube == nil:
		return fmt.Errorf("context %s: %w; check the token in %s", c.Name, err, c.TokenFile)
	case errors.Is(err, client.ErrForbidden):
		return fmt.Errorf("context %s: %w; this needs the operator token, which the context could not read from the chart's Secret", c.Name, err)
	case isRefused, isUnreachable:
		return fmt.Errorf("context %s: %w", c.Name, err)
	}

	return err
}

// remedy returns the sentence for a stored context whose URL or token is wrong, and "" for any other error.
func (c *Context) remedy(err error) string {
	_, isRequest := errors.AsType[*url.Error](err)

	switch {
	case c.Kube != nil:
	case errors.Is(err, client.ErrUnauthorized):
		return fmt.Sprintf("%s rejected the token; check the token in %s", c.URL, c.TokenFile)
	case isRequest && errors.Is(err, syscall.ECONNREFUSED):
		return c.nothingListens()
	}

	return ""
}

// nothingListens returns the sentence for a stored context whose URL refuses connections.
func (c *Context) nothingListens() string {
	return fmt.Sprintf("nothing listens at %s; start Fairlead there, or correct the URL with `fairlead context add`", c.URL)
}

// ping returns an error unless the API responds, with any status. It leaves a connection open for the next request.
func ping(ctx context.Context, o client.Options) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, o.URL+"/healthz", http.NoBody)
	if err != nil {
		return err
	}

	response, err := o.HTTPClient.Transport.RoundTrip(request)
	if err != nil {
		return err
	}

	_, _ = io.Copy(io.Discard, response.Body) // only an unread body closes the connection

	return response.Body.Close()
}
