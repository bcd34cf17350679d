//go:build !linux

package render_test

import (
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

// children skips the test, because listing a process's children requires /proc.
func children(t *testing.T) []int {
	t.Helper()
	testutil.NeedsLinux(t)

	return nil
}
