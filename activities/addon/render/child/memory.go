package child

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"time"
)

// memoryPollInterval is the time between checks of a child process's memory. It is short because a child can
// allocate 100 MiB even in that time.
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

// watch polls the process's memory until ctx is done. If the memory goes above limit, it calls the function
// exceeded and returns. An address space limit (RLIMIT_AS) cannot replace the polling, because the Go runtime
// reserves much more address space than it uses.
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
