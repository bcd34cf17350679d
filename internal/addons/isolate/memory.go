package isolate

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
)

var peakMemoryPattern = regexp.MustCompile(`VmHWM:\s+(\d+) kB`)

// peak returns the process's peak resident memory in bytes. It returns 0 after the process has exited, and on
// systems without Linux's /proc.
func (p *Process) peak() int64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	if err != nil {
		return 0
	}

	found := peakMemoryPattern.FindSubmatch(text)
	if found == nil {
		return 0
	}

	kilobytes, err := strconv.ParseInt(string(found[1]), 10, 64)
	if err != nil {
		return 0
	}

	return kilobytes << 10
}
