package text

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
)

// This file keeps a remote server's text out of errors. A server may echo the URL or the login of a request, and
// net/http quotes whatever it cannot parse.

// kinds maps phrases in the errors of net/http to the kind of failure that is reported instead.
var kinds = []struct{ phrase, kind string }{
	{"failed to parse Location header", "the server redirects to an invalid URL"},
	{"unsupported protocol scheme", "the URL, or a redirect, has a scheme other than http or https"},
	{"HTTP response to HTTPS client", "the server gave an HTTP response to an HTTPS request"},
	{"malformed HTTP", "malformed HTTP response: the server may speak another protocol"},
	{"malformed MIME header", "malformed header in the HTTP response"},
	{"headers exceeded", "the response headers exceeded the size limit"},
	{"stopped after 10 redirects", "too many redirects"},
	{"invalid header field value", "a header of the request has invalid characters"},
	{"GOAWAY", "the server closed the HTTP/2 connection"},
	{"stream error", "the server reset the HTTP/2 stream"},
	{"server closed idle connection", "the server closed the connection"},
	{"gzip: ", "the response is not valid gzip"},
	{"tls: ", "the TLS handshake failed"},
}

// SafeHTTPError returns an error of an HTTP client, or of reading a response body, without the URL and without any text that
// the server sent. Network, timeout and certificate errors are unchanged. Any other error is reduced to its kind.
func SafeHTTPError(err error) error {
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	if err == nil || isLocal(err) {
		return err
	}
	for _, k := range kinds {
		if strings.Contains(err.Error(), k.phrase) {
			return errors.New(k.kind)
		}
	}
	// If a forward proxy refuses CONNECT, the error is the reason phrase of its response.
	for status := http.StatusBadRequest; status <= http.StatusNetworkAuthenticationRequired; status++ {
		if reason := http.StatusText(status); reason != "" && strings.HasPrefix(err.Error(), reason) {
			return errors.New("the proxy refused the connection: " + reason)
		}
	}
	return errors.New("invalid HTTP response")
}

// isLocal reports whether this process wrote the whole message of err.
func isLocal(err error) bool {
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return true
	}
	_, isNetwork := errors.AsType[net.Error](err)
	ended := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, context.Canceled)
	return (isNetwork || ended) && !strings.ContainsRune(err.Error(), '"')
}

// SafeBody wraps a response body so that its read errors pass through HTTP. They may quote a trailer.
func SafeBody(body io.Reader) io.Reader { return reader{body} }

type reader struct{ io.Reader }

func (r reader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	return n, SafeHTTPError(err)
}
