// Package testsize chooses between the default sizes of `make soak` and those of `make soak LONG=1`.
package testsize

import "os"

// Long reports whether the long runs were requested.
func Long() bool { return os.Getenv("FAIRLEAD_LONG") != "" }

// Pick returns small by default, and long in a long run.
func Pick[T any](small, long T) T {
	if Long() {
		return long
	}

	return small
}
