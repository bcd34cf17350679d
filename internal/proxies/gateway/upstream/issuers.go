package upstream

import (
	"context"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"example.com/fairlead/internal/proxies/reservation"
)

// The target chooses the URLs of its issuers, so these limit the work for one chain.
const (
	maxDownloads    = 4
	maxDownloadSize = 64 << 10
	downloadTimeout = 10 * time.Second
	// maxIssuers sizes the cache of downloaded certificates.
	maxIssuers = 256
)

// CertificateError means that the target's certificate is invalid.
type CertificateError struct {
	error
	// incomplete holds the target's certificates if they lead to no trusted root.
	incomplete []*x509.Certificate
}

// verify checks a target's certificates, the leaf first. It adds the intermediate certificates that completed an
// earlier chain from the same issuer.
func (p *Pool) verify(name string, chain []*x509.Certificate) error {
	p.mu.Lock()
	cached, _ := p.issuers.Get(issuerKey(chain[0]))
	p.mu.Unlock()
	_, err := p.buildChain(name, slices.Concat(chain, cached))
	if err == nil {
		return nil
	}
	invalid := CertificateError{error: fmt.Errorf("the certificate of %s is invalid: %w", name, err)}
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		invalid.incomplete = chain
	}
	return invalid
}

func issuerKey(c *x509.Certificate) string { return string(c.RawIssuer) + string(c.AuthorityKeyId) }

// buildChain returns a path from the first certificate to a trusted root.
func (p *Pool) buildChain(name string, certificates []*x509.Certificate) ([]*x509.Certificate, error) {
	intermediates := x509.NewCertPool()
	for _, c := range certificates[1:] {
		intermediates.AddCert(c)
	}

	roots := p.options.TargetRoots
	if p.options.CurrentTargetRoots != nil {
		roots = p.options.CurrentTargetRoots()
	}

	chains, err := certificates[0].Verify(x509.VerifyOptions{DNSName: name, Roots: roots, Intermediates: intermediates})
	if err != nil {
		return nil, err
	}
	return chains[0], nil
}

// completeChain downloads the intermediate certificates that a target omitted, as browsers do (RFC 5280 section
// 4.2.2.1). It uses the proxy of route r, and reports whether the chain is now valid. Only certificates that lead
// to a trusted root are cached, so neither a target nor a proxy can spoil the cache.
func (p *Pool) completeChain(ctx context.Context, proxy *reservation.Proxy, r Route, meter Meter, chain []*x509.Certificate) bool {
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	var urls, done []string
	for _, c := range chain {
		urls = append(urls, c.IssuingCertificateURL...)
	}
	for len(urls) > 0 && len(done) < maxDownloads {
		next := urls[0]
		urls = urls[1:]
		if slices.Contains(done, next) {
			continue
		}
		done = append(done, next)
		issuers, redirect := p.download(ctx, proxy, r, meter, next)
		if redirect != "" {
			urls = slices.Insert(urls, 0, redirect)
		}
		for _, c := range issuers {
			urls = append(urls, c.IssuingCertificateURL...)
		}
		chain = slices.Concat(chain, issuers)
		if valid, err := p.buildChain(r.ServerName, chain); err == nil {
			p.mu.Lock()
			p.issuers.Set(issuerKey(valid[0]), detached(valid[1:]))
			p.mu.Unlock()
			return true
		}
	}
	return false
}

// detached copies certificates. A parsed one points into the handshake or download that it came from, which the
// target can pad.
func detached(certificates []*x509.Certificate) []*x509.Certificate {
	var der []byte
	for _, c := range certificates {
		der = append(der, c.Raw...)
	}

	copies, _ := x509.ParseCertificates(der) // they were parsed before

	return copies
}

// download returns the certificates at an http URL, or the URL that it redirects to. After a failure it returns
// neither, and the client gets the original verification error.
func (p *Pool) download(ctx context.Context, proxy *reservation.Proxy, r Route, meter Meter, address string) (_ []*x509.Certificate, redirect string) {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" || u.Hostname() == "" {
		return nil, ""
	}
	request := &http.Request{Method: http.MethodGet, URL: u, Header: http.Header{"User-Agent": nil}, Close: true}
	route, write := Route{Endpoint: r.Endpoint}, request.WriteProxy
	if r.Scheme == "socks5" {
		route.Target, write = u.Host, request.Write
		if u.Port() == "" {
			route.Target = net.JoinHostPort(u.Hostname(), "80")
		}
	} else if login := r.Authorization(); login != "" {
		request.Header.Set("Proxy-Authorization", login)
	}
	c, err := p.open(ctx, proxy, route, meter)
	if err != nil {
		return nil, ""
	}
	defer p.Discard(c)
	defer context.AfterFunc(ctx, func() { _ = c.TCP.Close() })()
	_ = write(c) // if this fails, so does the read
	head, err := c.finalResponse(http.MethodGet)
	if err != nil {
		return nil, ""
	}
	if moved, err := u.Parse(head.Get("Location")); err == nil && head.Status/100 == 3 {
		return nil, moved.String()
	}
	body := c.Body(&head)
	data, _ := io.ReadAll(io.LimitReader(&body, maxDownloadSize)) // an incomplete body does not parse
	return parseCertificates(data), ""
}

// parseCertificates reads a certificate or a PKCS #7 bundle, in DER or PEM.
func parseCertificates(data []byte) []*x509.Certificate {
	if block, _ := pem.Decode(data); block != nil {
		data = block.Bytes
	}
	var bundle struct {
		Type   asn1.ObjectIdentifier
		Signed struct {
			Version          int
			Digests, Content asn1.RawValue
			Certificates     asn1.RawValue `asn1:"tag:0"`
		} `asn1:"explicit,tag:0"`
	}
	if _, err := asn1.Unmarshal(data, &bundle); err == nil {
		data = bundle.Signed.Certificates.Bytes
	}
	certificates, _ := x509.ParseCertificates(data) // nil after an error
	return certificates
}
