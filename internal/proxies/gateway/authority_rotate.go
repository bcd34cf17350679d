package gateway

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"log/slog"
	"time"

	"k8s.io/utils/clock"

	"example.com/fairlead/internal/pkg/fileutil"
)

// OpenAuthority is like LoadAuthority, but reloads the files when they change.
func OpenAuthority(certFile, keyFile string, log *slog.Logger, c clock.PassiveClock) (*Authority, error) {
	var previous *Authority

	files, err := fileutil.OpenReloaded("gateway CA", certFile, keyFile, func(certFile, keyFile string) (*Authority, error) {
		next, err := LoadAuthority(certFile, keyFile)
		if err != nil {
			return nil, err
		}

		next.crossSign(previous)
		previous = next

		return next, nil
	}, log, c)

	return &Authority{reloaded: files.Current}, err
}

// crossSign has the previous CA, which may be nil, certify a new root. A running crawler, which read its CA bundle
// at its start, then accepts the new certificates too.
//
// An intermediate CA retains its own chain, because OpenSSL tries only one of the paths that a server presents.
func (a *Authority) crossSign(previous *Authority) {
	isRoot := bytes.Equal(a.ca.Leaf.RawIssuer, a.ca.Leaf.RawSubject)
	if previous == nil || !isRoot || previous.ca.Leaf.MaxPathLenZero || time.Now().After(previous.ca.Leaf.NotAfter) {
		return
	}

	// The files were restored after an invalid version.
	if a.ca.Leaf.Equal(previous.ca.Leaf) {
		a.presented = previous.presented

		return
	}

	// Both CAs may have the same name, so that only the key IDs distinguish them.
	template := *a.ca.Leaf
	template.AuthorityKeyId = previous.ca.Leaf.SubjectKeyId
	template.SerialNumber = nil
	template.SignatureAlgorithm = x509.UnknownSignatureAlgorithm

	// A previous key that cannot sign has no clients.
	if der, err := x509.CreateCertificate(rand.Reader, &template, previous.ca.Leaf, template.PublicKey, previous.ca.PrivateKey); err == nil {
		a.presented = append([][]byte{der}, previous.presented...)
	}
}
