// Package tokentest gives a test's API an operator token, without which it serves only the leasing routes.
package tokentest

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
)

// Operator is the token that Tokens lists, under the name "tester".
const Operator = "fairlead_tester" // #nosec G101 -- only tests accept it

// Tokens writes a file for --tokens, and returns its path.
func Tokens(t testing.TB) string {
	t.Helper()

	return write(t, fmt.Sprintf("tokens:\n- {name: tester, sha256: '%x', scopes: [operator]}\n", sha256.Sum256([]byte(Operator))))
}

// File writes a file for --token-file, and returns its path.
func File(t testing.TB) string {
	t.Helper()

	return write(t, Operator)
}

// AsOperator passes each request to api with Operator as its token.
func AsOperator(api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("Authorization", "Bearer "+Operator)
		api.ServeHTTP(w, r)
	})
}

func write(t testing.TB, content string) string {
	t.Helper()

	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}

	return path
}
