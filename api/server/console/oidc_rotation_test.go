//go:build verify

package console_test

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func (w *world) reloadsSecrets(t *testing.T) {
	secret := file(t, "revoked")
	key := file(t, strings.Repeat("a", 32))
	r := w.replica(t, "--oidc-client-secret-file="+secret, "--oidc-session-key-file="+key)
	b := newBrowser(t)
	signedIn := func() bool { return b.do(r, "GET /catalog").Code != http.StatusSeeOther }

	must(t, os.WriteFile(key, []byte("half"), 0o600))
	must(t, os.WriteFile(secret, []byte("c4nary+/="), 0o600))
	eventually.Until(t, "the new client secret is used", func() bool {
		b.signIn(r, "ada")

		return signedIn()
	})

	must(t, os.WriteFile(key, []byte(strings.Repeat("b", 32)), 0o600))
	eventually.Until(t, "the new session key ends the session", func() bool { return !signedIn() })
}
