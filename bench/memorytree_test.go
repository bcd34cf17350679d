package bench

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

// memoryInterval is the time between memory samples.
const memoryInterval = 100 * time.Millisecond

// memoryWatcher tracks the peak memory of a process and its descendants.
type memoryWatcher struct {
	mu   sync.Mutex
	peak treeMemory
}

// treeMemory is the memory of a process tree in KiB: one sample, or the peak of each field.
type treeMemory struct {
	// resident is the sum of RSS, which counts shared pages once per process.
	resident int64
	// anon is the sum of anonymous and shmem RSS. file is the largest file-backed RSS of any one process: it is
	// mostly the executable, which the processes share.
	anon, file int64
}

// MiB returns the peak memory, counting file-backed pages once.
func (m *memoryWatcher) MiB() float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return float64(m.peak.anon+m.peak.file) / 1024
}

// residentMiB returns the peak sum of RSS, counting shared pages once per process.
func (m *memoryWatcher) residentMiB() float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return float64(m.peak.resident) / 1024
}

// reset clears the recorded peaks.
func (m *memoryWatcher) reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.peak = treeMemory{}
}

func (m *memoryWatcher) record(now treeMemory) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.peak.resident = max(m.peak.resident, now.resident)
	m.peak.anon = max(m.peak.anon, now.anon)
	m.peak.file = max(m.peak.file, now.file)
}

// watchMemory samples the memory of r and its descendants until the benchmark ends.
func (w *world) watchMemory(r *running) *memoryWatcher {
	m := &memoryWatcher{}
	ended, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.NewTicker(memoryInterval)
		defer tick.Stop()
		for {
			select {
			case <-ended:
				return
			case <-tick.C:
				m.record(memoryOfTree(r.PID()))
			}
		}
	}()
	w.tb.Cleanup(func() { close(ended); <-stopped })
	return m
}

// memoryOfTree returns the memory of a process and its descendants. An exited process counts as zero.
func memoryOfTree(pid int) treeMemory {
	var sum treeMemory
	if status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)); err == nil {
		if values, err := memoryValues(status, "VmRSS", "RssAnon", "RssShmem", "RssFile"); err == nil {
			sum = treeMemory{resident: values["VmRSS"], anon: values["RssAnon"] + values["RssShmem"], file: values["RssFile"]}
		}
	}
	for _, child := range childrenOf(pid) {
		below := memoryOfTree(child)
		sum.resident += below.resident
		sum.anon += below.anon
		sum.file = max(sum.file, below.file)
	}
	return sum
}

// childrenOf lists the processes that the threads of a process started.
func childrenOf(pid int) []int {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	if err != nil {
		return nil
	}
	var children []int
	for _, thread := range threads {
		data, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/children", pid, thread.Name()))
		if err != nil {
			continue
		}
		for _, field := range strings.Fields(string(data)) {
			if child, err := strconv.Atoi(field); err == nil {
				children = append(children, child)
			}
		}
	}
	return children
}
