//go:build verify

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// children returns the PIDs of the stack's child processes by name.
func (s *stack) children() map[string]int {
	s.t.Helper()
	files, err := filepath.Glob(filepath.Join(s.dir, "run", "*.json"))
	if err != nil {
		s.t.Fatal(err)
	}
	pids := map[string]int{}
	for _, file := range files {
		data, err := os.ReadFile(file) // #nosec G304 -- of the test
		if err != nil {
			s.t.Fatal(err)
		}
		var child struct{ PID int }
		if err := json.Unmarshal(data, &child); err != nil {
			s.t.Fatal(err)
		}
		pids[strings.TrimSuffix(filepath.Base(file), ".json")] = child.PID
	}
	return pids
}

func (s *stack) interrupt() {
	s.t.Helper()
	if err := s.cmd.Process.Signal(syscall.SIGINT); err != nil {
		s.t.Fatal(err)
	}
}
