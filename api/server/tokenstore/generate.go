package tokenstore

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/fileutil"
)

// Generate returns a random token and the hash to list in a tokens file.
func Generate() (plain, sha256hex string) {
	random := make([]byte, 32)
	_, _ = rand.Read(random) // it never fails
	plain = "fairlead_" + base64.RawURLEncoding.EncodeToString(random)
	return plain, hashToken(plain)
}

func hashToken(plain string) string {
	sum := sha256.Sum256([]byte(plain))
	return hex.EncodeToString(sum[:])
}

// EnsureOperatorToken ensures that plainPath holds a token, and that the tokens file at tokensPath lists it. An
// unlisted token is added with the name "operator" and the operator scope, and replaces any entry of that name.
// Other entries are preserved. The call is safe to repeat after a crash.
func EnsureOperatorToken(tokensPath, plainPath string) error {
	plain, err := os.ReadFile(filepath.Clean(plainPath))
	token := fileutil.Token(plain)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the operator's token: %w", err)
	}
	if token == "" {
		token, _ = Generate()
		if err := fileutil.WriteAtomic(plainPath, []byte(token+"\n"), 0o600); err != nil {
			return fmt.Errorf("write the operator's token: %w", err)
		}
	}
	data, err := os.ReadFile(filepath.Clean(tokensPath))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read tokens file: %w", err)
	}
	f, err := parseTokens(data)
	if err != nil {
		return fmt.Errorf("tokens file %s: %w", tokensPath, err)
	}

	own := tokenEntry{Name: "operator", SHA256: hashToken(token), Scopes: []access.Scope{access.ScopeOperator}}
	if slices.ContainsFunc(f.Tokens, func(e tokenEntry) bool { return strings.EqualFold(e.SHA256, own.SHA256) }) {
		return nil
	}
	f.Tokens = append(slices.DeleteFunc(f.Tokens, func(e tokenEntry) bool { return e.Name == own.Name }), own)
	if data, err = yaml.Marshal(f); err != nil {
		return fmt.Errorf("write tokens file: %w", err)
	}

	if err := fileutil.WriteAtomic(tokensPath, data, 0o600); err != nil {
		return fmt.Errorf("write tokens file: %w", err)
	}
	return nil
}
