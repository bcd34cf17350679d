//go:build !linux

package forward

import (
	"errors"
	"os"
)

// TryLock is not supported on this system.
func TryLock(*os.File, int64) error { return errors.New("the process provider requires Linux") }
