//go:build !linux

package testutil

import (
	"os"
	"testing"
)

// OpenPTY skips the test, because it can open a pseudoterminal only on Linux.
func OpenPTY(t testing.TB) (keyboard, terminal *os.File) {
	t.Helper()
	NeedsLinux(t)

	return nil, nil
}
