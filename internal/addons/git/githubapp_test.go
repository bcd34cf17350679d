package git_test

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v4"

	"example.com/fairlead/internal/addons/git"
)

func TestGitHubAppSignsInWithEitherID(t *testing.T) {
	t.Parallel()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	token := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(`{"id":2,"token":"a"}`)) })

	for _, c := range []struct{ id, clientID, issuer, refusal string }{
		{id: "7", issuer: "7"},
		{id: "007", issuer: "7"},
		{clientID: "Iv23liAb\n", issuer: "Iv23liAb"},
		{id: "7", clientID: "Iv23liAb", issuer: "7"},
		{id: "Iv23liAb", refusal: "githubAppClientID"},
		{refusal: "githubAppClientID"},
	} {
		url, data := serveTLS(t, token, secret{
			"githubAppID": []byte(c.id), "githubAppClientID": []byte(c.clientID), "githubAppInstallationOwner": []byte("acme"),
			"githubAppPrivateKey": pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}),
		}, func(r *http.Request) bool {
			var claims jwt.RegisteredClaims
			signed := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
			_, err := jwt.ParseWithClaims(signed, &claims, func(*jwt.Token) (any, error) { return key.Public(), nil })
			return err == nil && claims.Issuer == c.issuer && claims.ExpiresAt != nil
		})
		data["githubAppBaseURL"] = []byte(url)

		access, err := git.AccessFromSecret(data)
		if err == nil {
			_, err = (&git.Reader{Dir: t.TempDir()}).Open(t.Context(), url, access)
		}

		if c.refusal == "" {
			must(t, err)
		} else if err == nil || !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("ID %q: error = %v, want one that names %s", c.id, err, c.refusal)
		}
	}
}
