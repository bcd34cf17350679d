package gce

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"os"
	"sync"

	"github.com/golang-jwt/jwt/v4"
)

// sharedKey is shared by all emulators because RSA key generation is slow.
var sharedKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

func (e *Emulator) writeKey() (err error) {
	if e.key, err = sharedKey(); err != nil {
		return err
	}
	data, err := json.Marshal(map[string]string{
		"type":         "service_account",
		"project_id":   Project,
		"client_email": serviceAccount,
		"private_key":  string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(e.key)})),
		"token_uri":    e.URL + "/token",
	})
	if err != nil {
		return err
	}
	return os.WriteFile(e.CredentialsFile, data, 0o600)
}

const serviceAccount = "fairlead@" + Project + ".iam.gserviceaccount.com"

// serveToken implements the JWT bearer grant of RFC 7523.
func (e *Emulator) serveToken(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxBody)
	w.Header().Set("Content-Type", "application/json")
	var claims jwt.RegisteredClaims
	_, err := jwt.ParseWithClaims(r.PostFormValue("assertion"), &claims, func(*jwt.Token) (any, error) { return &e.key.PublicKey, nil })
	if err != nil || claims.Issuer != serviceAccount {
		w.WriteHeader(http.StatusBadRequest)
		_, _ = fmt.Fprint(w, `{"error": "invalid_grant", "error_description": "Invalid JWT."}`)
		return
	}
	_, _ = fmt.Fprintf(w, `{"access_token": %q, "token_type": "Bearer", "expires_in": 3600}`, e.token)
}
