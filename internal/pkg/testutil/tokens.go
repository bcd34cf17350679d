package testutil

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
)

// This file gives a test's API an operator token, without which it serves only the leasing routes.

// OperatorToken is the token that TokensFile lists, under the name "tester".
const OperatorToken = "fairlead_tester" // #nosec G101 -- only tests accept it

// TokensFile writes a file for --tokens, and returns its path.
func TokensFile(t testing.TB) string {
	t.Helper()

	return write(t, fmt.Sprintf("tokens:\n- {name: tester, sha256: '%x', scopes: [operator]}\n", sha256.Sum256([]byte(OperatorToken))))
}

// OperatorTokenFile writes a file for --token-file, and returns its path.
func OperatorTokenFile(t testing.TB) string {
	t.Helper()

	return write(t, OperatorToken)
}

// AsOperator passes each request to api with OperatorToken as its token.
func AsOperator(api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("Authorization", "Bearer "+OperatorToken)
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
