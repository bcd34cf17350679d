package provider

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/providertype"
	"example.com/fairlead/internal/proxies/secrets"
)

// HashVersion prefixes every hash. Hashes of different versions are not comparable.
const HashVersion = "v1:"

// hashIterations is the PBKDF2 iteration count. The hash covers the password and is not secret, so guessing the
// password from the hash must be slow.
const hashIterations = 20_000

// Hash digests the inputs whose change requires a new instance: the port, the user data, the credentials, and
// the provider blocks of spec without the fields that choose a place. uid salts the user data and credentials.
func Hash(uid string, spec *crawl.ProxySpec, userData []byte, cred *secrets.Credentials) (string, error) {
	var sealed string
	var err error
	if userData != nil || cred != nil {
		if sealed, err = hashSecret(uid, userData, cred); err != nil {
			return "", err
		}
	}
	// The digest is of a JSON object. Any change to its bytes replaces every instance.
	data := fmt.Appendf(nil, `{"Port":%d,`, spec.Port)
	for _, block := range providertype.Blocks {
		if data, err = block.AppendHashed(data, spec); err != nil {
			return "", fmt.Errorf("hash the instance spec: %w", err)
		}
	}
	data = fmt.Appendf(data, `"Sealed":%q}`, sealed)
	sum := sha256.Sum256(data)
	return HashVersion + hex.EncodeToString(sum[:8]), nil
}

func hashSecret(uid string, userData []byte, cred *secrets.Credentials) (string, error) {
	data, err := json.Marshal(struct {
		UserData    []byte
		Credentials *secrets.Credentials
	}{userData, cred})
	if err != nil {
		return "", fmt.Errorf("hash the user data and credentials: %w", err)
	}
	key, err := pbkdf2.Key(sha256.New, string(data), []byte(uid), hashIterations, 16)
	if err != nil {
		return "", fmt.Errorf("hash the user data and credentials: %w", err)
	}
	return hex.EncodeToString(key), nil
}
