package testutil

import "os"

// This file chooses between the default sizes of `make soak` and those of `make soak LONG=1`.

// IsLongRun reports whether the long runs were requested.
func IsLongRun() bool { return os.Getenv("FAIRLEAD_LONG") != "" }

// PickSize returns small by default, and long in a long run.
func PickSize[T any](small, long T) T {
	if IsLongRun() {
		return long
	}

	return small
}
