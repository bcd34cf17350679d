package render_test

import (
	"os"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"
)

// children returns the PIDs of this process's children, including zombies.
func children(t *testing.T) []int {
	t.Helper()

	entries, err := os.ReadDir("/proc")
	if err != nil {
		t.Fatal(err)
	}

	var pids []int

	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())

		// waitid fails unless pid is a child. With these flags it neither blocks nor reaps.
		if err == nil && unix.Waitid(unix.P_PID, pid, &unix.Siginfo{}, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil) == nil {
			pids = append(pids, pid)
		}
	}

	return pids
}
