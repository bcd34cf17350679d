package tokenstore

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/internal/pkg/access"
)

// sealedToken starts a value of the form sealedToken + CIPHERTEXT + "." + NAME. The plaintext is the expiry, in
// expirySize bytes, and then the token.
const (
	sealedToken = access.SealedSession + "token."
	expirySize  = 8
)

// Seal encrypts an API token for a session cookie that lasts for ttl. It returns "" for an unknown token. t may be nil.
//
// The key is derived from the token's stored hash. So every replica can unseal the value, also after a restart, until
// the token is revoked. The hash alone yields no session, because the unsealed token is authenticated as usual.
func (t *Store) Seal(token string, ttl time.Duration) (string, error) {
	hash := sha256.Sum256([]byte(token))

	e, ok := t.entryWhere(func(e entry) bool { return e.hash == hash })
	if !ok {
		return "", nil
	}

	aead, err := e.sessionCipher()
	if err != nil {
		return "", err
	}

	expiry := binary.BigEndian.AppendUint64(nil, uint64(t.file.Clock.Now().Add(ttl).Unix())) // #nosec G115 -- after 1970
	sealed := aead.Seal(nil, nil, append(expiry, token...), nil)                             // #nosec G407 -- the AEAD generates a random nonce

	return sealedToken + base64.RawURLEncoding.EncodeToString(sealed) + "." + e.Name, nil
}

// Unseal returns the token in a result of Seal, or "" if the value is invalid or has expired. t may be nil.
func (t *Store) Unseal(value string) string {
	encoded, name, _ := strings.Cut(strings.TrimPrefix(value, sealedToken), ".")
	sealed, _ := base64.RawURLEncoding.DecodeString(encoded) // Open refuses a partial result

	e, ok := t.entryWhere(func(e entry) bool { return e.Name == name })
	if !ok {
		return ""
	}

	aead, err := e.sessionCipher()
	if err != nil {
		return ""
	}

	plain, err := aead.Open(nil, nil, sealed, nil)
	if err != nil || len(plain) < expirySize || binary.BigEndian.Uint64(plain) <= uint64(t.file.Clock.Now().Unix()) { // #nosec G115 -- after 1970
		return ""
	}

	return string(plain[expirySize:])
}

// entryWhere returns a matching entry of the file, or else the discovery token's if that matches.
func (t *Store) entryWhere(matches func(entry) bool) (entry, bool) {
	entries := t.Current().entries
	if i := slices.IndexFunc(entries, matches); i >= 0 {
		return entries[i], true
	}

	if t != nil && t.discovery != nil && matches(*t.discovery) {
		return *t.discovery, true
	}

	return entry{}, false
}

func (e entry) sessionCipher() (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, e.hash[:], nil, "fairlead console session", sha256.Size)
	if err != nil {
		return nil, err
	}

	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}

	return cipher.NewGCMWithRandomNonce(block)
}
