package process_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// exited reports whether a process is gone or a zombie.
func exited(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return true
	}
	return strings.HasPrefix(string(stat[strings.LastIndexByte(string(stat), ')'):]), ") Z")
}

// countProxies counts the processes that were started for a state directory.
func countProxies(t *testing.T, stateDir string) int {
	t.Helper()
	commands, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, path := range commands {
		command, err := os.ReadFile(path)
		if err == nil && strings.Contains(string(command), "--lock-file="+stateDir) {
			n++
		}
	}
	return n
}
