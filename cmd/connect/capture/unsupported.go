//go:build !linux

package capture

import (
	"fmt"
	"os/exec"
	"runtime"
)

// Start returns ErrUnavailable.
func (*Capture) Start(*exec.Cmd) error {
	return fmt.Errorf("%w on %s", ErrUnavailable, runtime.GOOS)
}

// Resume does nothing, because no command has been captured.
func Resume(Policy) {}
