// Package chartsecrets creates and rotates the credentials of a Helm release: the API's tokens, the gateway's CA, and
// the certificate of the chart's Temporal.
//
// The chart does not render them, because each render without a cluster would differ, and a rollback would restore
// earlier ones. Revisions of release 0.12.0 still do, so a further Secret records the current values, and the hashes of
// the retired ones.
package chartsecrets

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/localcert"
	"example.com/fairlead/internal/proxies/gateway"
)

// The components. Each is the suffix of a Secret's name, and its component label.
const (
	componentTokens    = "tokens"
	componentReadToken = "read-token"
	componentCA        = "generated-ca"
	componentTemporal  = "temporal-credential"
	componentState     = "generated-state"

	keyTemporal = "tls.pem"
)

// credential is a value that is rotated as a whole, such as a certificate with its key.
type credential struct {
	// keys are those of the Secret. The first value identifies the credential.
	keys []string
	// generate returns a value for each key.
	generate func() ([][]byte, error)
}

// layout is the content of a generated Secret.
type layout struct {
	secretType  corev1.SecretType
	credentials []credential
}

var layouts = map[string]layout{
	componentTokens: {corev1.SecretTypeOpaque, []credential{
		{[]string{string(access.ScopeOperator)}, newToken},
		{[]string{string(access.ScopeCrawler)}, newToken},
		{[]string{string(access.ScopeRead)}, newToken},
	}},
	componentCA:       {corev1.SecretTypeTLS, []credential{{[]string{corev1.TLSCertKey, corev1.TLSPrivateKeyKey}, newCA}}},
	componentTemporal: {corev1.SecretTypeOpaque, []credential{{[]string{keyTemporal}, newTemporalCertificate}}},
}

// Check returns an error if a Keeper cannot generate the Secret of one of the components.
func Check(components []string) error {
	for _, component := range components {
		if _, ok := layouts[component]; !ok {
			return fmt.Errorf("cannot generate the Secret %q; choose from %s", component, strings.Join(slices.Sorted(maps.Keys(layouts)), ", "))
		}
	}

	return nil
}

func newToken() ([][]byte, error) {
	token, _ := tokenstore.Generate()

	return [][]byte{[]byte(token)}, nil
}

func newCA() ([][]byte, error) {
	ca, err := gateway.GenerateAuthority()
	if err != nil {
		return nil, err
	}

	return [][]byte{ca.CertPEM, ca.KeyPEM}, nil
}

func newTemporalCertificate() ([][]byte, error) {
	pair, err := localcert.Shared("fairlead-temporal")
	if err != nil {
		return nil, err
	}

	return [][]byte{slices.Concat(pair.CertPEM, pair.KeyPEM)}, nil
}

// fingerprint returns the hash by which a tokens file lists a value, or "" for a blank one.
func fingerprint(value []byte) string {
	text := strings.TrimSpace(string(value))
	if text == "" {
		return ""
	}

	return fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
}
