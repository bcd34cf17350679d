package console

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"

	"example.com/fairlead/internal/pkg/access"
)

// A sealed (encrypted) value starts with a prefix that names its purpose: a sign-in attempt in progress, a session's
// cookie, or its bearer token. The prefix is authenticated, so a value cannot be used for another purpose.
const (
	purposeAttempt = "attempt."
	purposeCookie  = access.SealedSession + "person."
	purposeSession = "session."
)

// tokenTTL is how long the bearer token for one page request is valid. It allows for a slow git push, and for the clock
// of the leader, to which the request may be forwarded.
const tokenTTL = 10 * time.Minute

// sealer encrypts the values that browsers hold.
type sealer struct {
	aead cipher.AEAD
	now  func() time.Time
}

type envelope[T any] struct {
	Value   T
	Expires int64
}

// newSealer derives the encryption key from the session key, the issuer and the client ID. Changing the issuer or
// client thus invalidates existing sessions. That is intended: a session holds the user's group names, which could
// mean something else to the new issuer or client.
func newSealer(c *SignInConfig, sessionKey []byte) (sealer, error) {
	key, err := hkdf.Key(sha256.New, sessionKey, nil, c.Issuer+" "+c.ClientID, sha256.Size)
	if err != nil {
		return sealer{}, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return sealer{}, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return sealer{aead, c.Now}, err
}

func seal[T any](s sealer, purpose string, value T, ttl time.Duration) (string, error) {
	plain, err := json.Marshal(envelope[T]{value, s.now().Add(ttl).Unix()})
	return purpose + base64.RawURLEncoding.EncodeToString(s.aead.Seal(nil, nil, plain, []byte(purpose))), err // #nosec G407 -- the AEAD generates a random nonce itself
}

// unseal returns the zero value and false for a text that is forged or has expired.
func unseal[T any](s sealer, purpose, sealed string) (none T, ok bool) {
	encoded, ok := strings.CutPrefix(sealed, purpose)
	data, err := base64.RawURLEncoding.DecodeString(encoded)
	if !ok || err != nil {
		return none, false
	}
	var e envelope[T]
	plain, err := s.aead.Open(nil, nil, data, []byte(purpose))
	if err != nil || json.Unmarshal(plain, &e) != nil || s.now().Unix() >= e.Expires {
		return none, false
	}
	return e.Value, true
}
