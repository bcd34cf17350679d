package controlplane

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"
)

const (
	authorityLifetime = 10 * 365 * 24 * time.Hour
	leafLifetime      = 365 * 24 * time.Hour
	// renewBefore is how long before its expiry a certificate is reissued.
	renewBefore = 30 * 24 * time.Hour
	// clockSkew backdates certificates, for clocks that are slightly behind.
	clockSkew = time.Hour
)

// leaf describes a leaf certificate, stored as <name>.crt and <name>.key.
type leaf struct {
	name         string
	commonName   string
	organization []string
	usage        []x509.ExtKeyUsage
	dnsNames     []string
	addresses    []net.IP
}

// authority is a certificate authority.
type authority struct {
	dir  string
	name string
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	now  time.Time
}

// openAuthority loads a CA from dir. It creates a new CA if none exists, or if the stored CA would not be valid for
// the whole lifetime of a leaf certificate issued now.
func openAuthority(dir, name string, now time.Time) (*authority, error) {
	a := &authority{dir: dir, name: name, now: now}
	cert, key, err := readPair(dir, name)
	switch {
	case err == nil && !now.Before(cert.NotBefore) && now.Before(cert.NotAfter.Add(-leafLifetime)):
		a.cert, a.key = cert, key
		return a, nil
	case err != nil && !errors.Is(err, os.ErrNotExist):
		return nil, err
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: "fairlead-" + name},
		NotBefore:             now.Add(-clockSkew),
		NotAfter:              now.Add(authorityLifetime),
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	if a.cert, a.key, err = issue(dir, name, template, nil, nil); err != nil {
		return nil, err
	}
	return a, nil
}

// ensure issues the certificate for l unless a valid one exists, and reports whether it did. A certificate is
// invalid if it is not valid yet, expires within renewBefore, was signed by another CA, has another common name or
// lacks one of l's IP addresses.
func (a *authority) ensure(l leaf) (bool, error) {
	cert, _, err := readPair(a.dir, l.name)
	if err == nil && a.valid(cert, l) {
		return false, nil
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return false, err
	}
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: l.commonName, Organization: l.organization},
		NotBefore:   a.now.Add(-clockSkew),
		NotAfter:    a.now.Add(leafLifetime),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: l.usage,
		DNSNames:    l.dnsNames,
		IPAddresses: l.addresses,
	}
	_, _, err = issue(a.dir, l.name, template, a.cert, a.key)
	return err == nil, err
}

func (a *authority) valid(cert *x509.Certificate, l leaf) bool {
	roots := x509.NewCertPool()
	roots.AddCert(a.cert)
	_, err := cert.Verify(x509.VerifyOptions{
		Roots:       roots,
		CurrentTime: a.now.Add(renewBefore),
		KeyUsages:   []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	if err != nil || a.now.Before(cert.NotBefore) || cert.Subject.CommonName != l.commonName {
		return false
	}
	for _, ip := range l.addresses {
		if cert.VerifyHostname(ip.String()) != nil {
			return false
		}
	}
	return true
}

// issue generates and stores a key and a certificate. The certificate is self-signed if parent is nil.
func issue(dir, name string, template, parent *x509.Certificate, signer *ecdsa.PrivateKey) (*x509.Certificate, *ecdsa.PrivateKey, error) {
	fail := func(err error) (*x509.Certificate, *ecdsa.PrivateKey, error) {
		return nil, nil, fmt.Errorf("issue certificate %s: %w", name, err)
	}
	key, err := writeKey(keyFile(dir, name))
	if err != nil {
		return fail(err)
	}
	if parent == nil {
		parent, signer = template, key
	}
	if template.SerialNumber, err = rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127)); err != nil {
		return fail(err)
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		return fail(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return fail(err)
	}
	block := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	if err := writeFile(certFile(dir, name), block); err != nil {
		return fail(err)
	}
	return cert, key, nil
}

func writeKey(path string) (*ecdsa.PrivateKey, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("generate key: %w", err)
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode key: %w", err)
	}
	return key, writeFile(path, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}))
}

// readPair reads a certificate and its key. A crash can leave one of the two files missing, or a key that does not
// match the certificate. Both cases return os.ErrNotExist, so that the caller issues a new pair.
func readPair(dir, name string) (*x509.Certificate, *ecdsa.PrivateKey, error) {
	certBlock, err := readPEM(certFile(dir, name))
	if err != nil {
		return nil, nil, err
	}
	keyBlock, err := readPEM(keyFile(dir, name))
	if err != nil {
		return nil, nil, err
	}
	cert, err := x509.ParseCertificate(certBlock)
	if err != nil {
		return nil, nil, fmt.Errorf("certificate %s is corrupt; delete it: %w", certFile(dir, name), err)
	}
	key, err := x509.ParseECPrivateKey(keyBlock)
	if err != nil {
		return nil, nil, fmt.Errorf("key %s is corrupt; delete it: %w", keyFile(dir, name), err)
	}
	if !key.PublicKey.Equal(cert.PublicKey) {
		return nil, nil, fmt.Errorf("certificate %s and its key do not match: %w", name, os.ErrNotExist)
	}
	return cert, key, nil
}

func readPEM(path string) ([]byte, error) {
	data, err := os.ReadFile(path) // #nosec G304 -- a path of the state directory
	if err != nil {
		return nil, fmt.Errorf("read certificate: %w", err)
	}
	block, _ := pem.Decode(data)
	if block == nil {
		return nil, fmt.Errorf("%s contains no PEM block; delete it", path)
	}
	return block.Bytes, nil
}

// writeFile atomically writes a file that only the current user can read.
func writeFile(path string, data []byte) error {
	tmp := path + ".tmp"
	f, err := os.OpenFile(tmp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600) // #nosec G304 -- a path of the state directory
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	// Without the sync, a power failure could leave an empty file, which would stop the next start.
	_, err = f.Write(data)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	if err := os.Rename(tmp, path); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

func certFile(dir, name string) string { return filepath.Join(dir, name+".crt") }
func keyFile(dir, name string) string  { return filepath.Join(dir, name+".key") }
