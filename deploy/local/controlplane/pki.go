package controlplane

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/pkg/localcert"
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

// ensurePKI issues all certificates again, so that they match o. It retains the keys, and so the kubeconfigs and
// service account tokens of earlier starts remain valid.
func ensurePKI(dir string, o Options) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("create certificate directory: %w", err)
	}
	// etcd has a separate CA, because an etcd client bypasses RBAC. The service account key signs only tokens.
	for name, leaves := range map[string][]leaf{authorityCluster: clusterLeaves(o), authorityEtcd: etcdLeaves(), keyServiceAccount: nil} {
		ca, err := issue(dir, name, nil, x509.Certificate{
			Subject:  pkix.Name{CommonName: "fairlead-" + name},
			KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature, IsCA: true, BasicConstraintsValid: true,
		})
		if err != nil {
			return err
		}
		for _, l := range leaves {
			_, err := issue(dir, l.name, ca, x509.Certificate{
				Subject:  pkix.Name{CommonName: l.commonName, Organization: l.organization},
				KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: l.usage, DNSNames: l.dnsNames, IPAddresses: l.addresses,
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// issue stores a certificate for the key of that name. It generates the key if that is missing or damaged.
func issue(dir, name string, issuer *localcert.Pair, template x509.Certificate) (*localcert.Pair, error) {
	key, err := os.ReadFile(keyFile(dir, name))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read key: %w", err)
	}
	pair, err := localcert.Issue(template, key, issuer)
	if err != nil {
		return nil, err
	}

	return pair, errors.Join(fileutil.WriteAtomic(keyFile(dir, name), pair.KeyPEM, 0o600), fileutil.WriteAtomic(certFile(dir, name), pair.CertPEM, 0o600))
}

func certFile(dir, name string) string { return filepath.Join(dir, name+".crt") }
func keyFile(dir, name string) string  { return filepath.Join(dir, name+".key") }
