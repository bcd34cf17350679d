package testutil

import (
	"runtime"
	"testing"
)

// NeedsLinux skips the test on other systems, where only `go test -short` runs. Call it before reading /proc, or
// testing a feature that requires Linux.
func NeedsLinux(t testing.TB) {
	t.Helper()

	if runtime.GOOS != "linux" {
		t.Skip("the test requires Linux")
	}
}
