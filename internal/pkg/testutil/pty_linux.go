package testutil

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// This file opens pseudoterminals, for tests of commands that prompt.

// OpenPTY returns both ends of a new pseudoterminal, which are closed when the test ends. A command uses terminal. The test
// writes its input to keyboard, and can read its output there.
func OpenPTY(t testing.TB) (keyboard, terminal *os.File) {
	t.Helper()

	keyboard = open(t, "/dev/ptmx")
	fd := int(keyboard.Fd())

	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err := errors.Join(err, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)); err != nil {
		t.Fatalf("unlock a pseudoterminal: %v", err)
	}

	return keyboard, open(t, fmt.Sprint("/dev/pts/", number))
}

func open(t testing.TB, path string) *os.File {
	t.Helper()

	f, err := os.OpenFile(path, os.O_RDWR|unix.O_NOCTTY, 0) // #nosec G304 -- a device of the test's own
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { _ = f.Close() })

	return f
}
