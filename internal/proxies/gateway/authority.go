package gateway

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"sync"
	"time"

	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/localcert"
	"example.com/fairlead/internal/pkg/recent"
)

// This file, with authority_*.go, issues the certificates with which the gateway intercepts TLS.

const (
	// maxLeaves sizes the cache of leaf (per-host) certificates. The cache holds up to twice this number.
	maxLeaves    = 1024
	leafLifetime = 7 * 24 * time.Hour
	// backdate allows for clients whose clocks are behind.
	backdate = time.Hour
	// maxCommonName is the X.509 limit on the length of a common name.
	maxCommonName = 64
)

// Authority issues and caches certificates signed by a CA. It is safe for concurrent use.
type Authority struct {
	// reloaded, if set, returns the version that is in effect. The other fields are then unused.
	reloaded func() *Authority

	ca tls.Certificate
	// presented follows each leaf in a handshake.
	presented [][]byte
	// key is shared by all leaves, since generating one per host adds cost and no protection.
	key *ecdsa.PrivateKey

	mu     sync.Mutex
	leaves recent.Map[string, leaf]
}

type leaf struct {
	certificate *tls.Certificate
	issued      time.Time
}

// LoadAuthority reads a CA from PEM files. In certFile, the CA's certificate may be followed by those of its issuers.
func LoadAuthority(certFile, keyFile string) (*Authority, error) {
	ca, err := tls.LoadX509KeyPair(certFile, keyFile)
	switch {
	case err != nil:
		return nil, err
	case !ca.Leaf.IsCA || ca.Leaf.KeyUsage != 0 && ca.Leaf.KeyUsage&x509.KeyUsageCertSign == 0:
		return nil, fmt.Errorf("%s cannot sign certificates: it requires basicConstraints CA:TRUE and keyUsage keyCertSign", certFile)
	case time.Now().After(ca.Leaf.NotAfter):
		return nil, fmt.Errorf("%s expired on %s", certFile, ca.Leaf.NotAfter.Format(time.DateOnly))
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)

	return &Authority{ca: ca, presented: ca.Certificate, key: key, leaves: recent.Map[string, leaf]{Limit: maxLeaves}}, err
}

// GenerateAuthority returns a new self-signed CA that does not expire.
func GenerateAuthority() (*localcert.Pair, error) {
	return localcert.Issue(x509.Certificate{
		Subject: pkix.Name{CommonName: "Fairlead gateway CA " + rand.Text()[:8]},
		IsCA:    true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}, nil, nil)
}

// EnsureAuthority generates a CA, unless certFile exists.
func EnsureAuthority(certFile, keyFile string) error {
	if _, err := os.Stat(certFile); !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	ca, err := GenerateAuthority()
	if err != nil {
		return err
	}
	// Write the key first, because the next call treats the CA as complete if certFile exists.
	if err := fileutil.WriteAtomic(keyFile, ca.KeyPEM, 0o600); err != nil {
		return err
	}

	return fileutil.WriteAtomic(certFile, ca.CertPEM, 0o644)
}

// Certificate returns a certificate for a host name or IP address.
func (a *Authority) Certificate(host string) (*tls.Certificate, error) {
	if a.reloaded != nil {
		return a.reloaded().Certificate(host)
	}

	a.mu.Lock()
	cached, ok := a.leaves.Get(host)
	a.mu.Unlock()
	// Round drops the monotonic reading, so that a change of the clock also causes a new certificate.
	now := time.Now().Round(0)
	if age := now.Sub(cached.issued); ok && age >= 0 && age < leafLifetime/2 {
		return cached.certificate, nil
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: host[:min(len(host), maxCommonName)]},
		NotBefore: now.Add(-backdate), NotAfter: now.Add(leafLifetime), BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	if ip := net.ParseIP(host); ip != nil {
		template.IPAddresses = []net.IP{ip}
	} else {
		template.DNSNames = []string{host}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.ca.Leaf, a.key.Public(), a.ca.PrivateKey)
	if err != nil {
		return nil, fmt.Errorf("issue a certificate for %s: %w", host, err)
	}
	certificate := &tls.Certificate{Certificate: append([][]byte{der}, a.presented...), PrivateKey: a.key}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.leaves.Set(host, leaf{certificate, now})
	return certificate, nil
}
