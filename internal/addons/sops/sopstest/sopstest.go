// Package sopstest encrypts test files with the sops program.
package sopstest

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"filippo.io/age"

	"example.com/fairlead/deploy/local/localtest"
)

// Key is an age key pair.
type Key struct{ Identity, Recipient string }

// NewKey generates a key.
func NewKey(t testing.TB) Key {
	t.Helper()

	identity, err := age.GenerateX25519Identity() //nolint:staticcheck // most users have X25519 keys
	if err != nil {
		t.Fatal(err)
	}
	return Key{Identity: identity.String(), Recipient: identity.Recipient().String()}
}

// Encrypt returns the output of `sops encrypt`. The extension of name selects the format.
func (k Key) Encrypt(t testing.TB, name, text string, flags ...string) string {
	t.Helper()
	return k.run(t, name, text, slices.Concat([]string{"--encrypt", "--age", k.Recipient}, flags))
}

// Decrypt returns the output of `sops decrypt`.
func (k Key) Decrypt(t testing.TB, name, text string) string {
	t.Helper()
	return k.run(t, name, text, []string{"decrypt"})
}

// Try is like Run with this key, but returns the error if sops fails.
func (k Key) Try(t testing.TB, name, text string, args ...string) (string, error) {
	t.Helper()
	return try(t, name, text, "SOPS_AGE_KEY="+k.Identity, args)
}

func (k Key) run(t testing.TB, name, text string, args []string) string {
	t.Helper()
	return Run(t, name, text, "SOPS_AGE_KEY="+k.Identity, args...)
}

// Run returns the output of sops for a file with the given name and text. variable is added to its environment.
func Run(t testing.TB, name, text, variable string, args ...string) string {
	t.Helper()

	out, err := try(t, name, text, variable, args)
	if err != nil {
		t.Fatal(err)
	}

	return out
}

func try(t testing.TB, name, text, variable string, args []string) (string, error) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), localtest.Program(t, "sops"), append(args, name)...) // #nosec G204 -- a test tool
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = []string{"HOME=" + dir, variable, "SOPS_DISABLE_VERSION_CHECK=1"}
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("sops %v: %w\n%s", args, err, &stderr)
	}

	return string(out), nil
}
