// Package localcert issues the certificates that Fairlead stores in its state directory or in a Secret.
//
// They are valid at any time, so they need no renewal, and a wrong clock cannot invalidate them. An expiry would
// protect little, because the key that signs a certificate is stored next to it. To revoke one, delete the keys.
package localcert

import (
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"time"

	"k8s.io/client-go/util/keyutil"
)

// Pair is a certificate and its private key.
type Pair struct {
	tls.Certificate
	CertPEM, KeyPEM []byte
}

// SharedName is the host name for which a certificate of Shared is valid.
const SharedName = "localhost"

// Shared returns a new self-signed certificate that works as a shared secret: a server and its clients all present it,
// and trust no other.
func Shared(commonName string) (*Pair, error) {
	return Issue(x509.Certificate{
		Subject: pkix.Name{CommonName: commonName}, DNSNames: []string{SharedName},
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, nil, nil)
}

// Issue creates a certificate for keyPEM, or for a new key if keyPEM holds none. It sets the validity of template.
// The certificate is self-signed if issuer is nil.
func Issue(template x509.Certificate, keyPEM []byte, issuer *Pair) (*Pair, error) {
	parsed, _ := keyutil.ParsePrivateKeyPEM(keyPEM)
	key, ok := parsed.(crypto.Signer)
	if !ok {
		generated, err := keyutil.MakeEllipticPrivateKeyPEM()
		if err != nil {
			return nil, err
		}
		return Issue(template, generated, issuer)
	}
	// RFC 5280, section 4.1.2.5, reserves this date for a certificate that does not expire.
	template.NotBefore, template.NotAfter = time.Unix(0, 0), time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC)
	parent, signer := &template, parsed
	if issuer != nil {
		parent, signer = issuer.Leaf, issuer.PrivateKey
	}
	der, err := x509.CreateCertificate(rand.Reader, &template, parent, key.Public(), signer)
	if err != nil {
		return nil, fmt.Errorf("issue the certificate of %s: %w", template.Subject.CommonName, err)
	}
	pair := &Pair{CertPEM: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), KeyPEM: keyPEM}
	pair.Certificate, err = tls.X509KeyPair(pair.CertPEM, keyPEM)
	return pair, err
}
