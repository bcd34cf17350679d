package testutil

import (
	"os/exec"
	"testing"
)

// This file lets `go test -short` pass on a machine that has only Go.

// NeedsPrograms skips the test if -short is set and the program is not on PATH. Without -short, it does nothing.
func NeedsPrograms(t testing.TB, program string) {
	t.Helper()

	if !testing.Short() {
		return
	}

	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("-short: %v", err)
	}
}
