package child

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"time"
)

// memoryPollInterval is the time between checks of a child's memory. A child can allocate 100 MiB in that time.
const memoryPollInterval = 25 * time.Millisecond

var peakMemoryPattern = regexp.MustCompile(`VmHWM:\s+(\d+) kB`)

// peak returns the process's peak resident memory in bytes. It returns 0 after the process has exited, and on
// systems without Linux's /proc.
func (p *process) peak() int64 {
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

// watch calls exceeded once the process's memory is above limit, or returns when ctx is done. An address space
// limit would not work: the Go runtime reserves much more than it uses.
func (p *process) watch(ctx context.Context, limit int64, exceeded func()) {
	ticks := time.NewTicker(memoryPollInterval)
	defer ticks.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticks.C:
			if p.peak() > limit {
				exceeded()
				return
			}
		}
	}
}
