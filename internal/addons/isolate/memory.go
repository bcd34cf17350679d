package isolate

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

// noLimit is above every real limit, and below the number with which cgroup v1 says that there is none.
const noLimit = math.MaxInt64 / 2

// cgroup is a memory cgroup of Linux.
type cgroup struct {
	dir, limitFile string
	// counters name the memory in memory.stat that the kernel cannot reclaim. The page cache is not among them.
	counters []string
}

// findCgroup returns the cgroup with the lowest limit on this process, or nil.
func findCgroup() *cgroup {
	self, err := procfs.Self()
	if err != nil {
		return nil // only Linux has /proc
	}

	memberships, _ := self.Cgroups() // fails on a kernel without cgroups

	return lowestCgroup("/sys/fs/cgroup", memberships)
}

// lowestCgroup returns the cgroup with the lowest limit, or nil. root is where the hierarchies are mounted.
func lowestCgroup(root string, memberships []procfs.Cgroup) (lowest *cgroup) {
	for _, membership := range memberships {
		mount := cgroup{limitFile: "memory.max", counters: []string{"anon", "shmem"}}
		if slices.Contains(membership.Controllers, "memory") {
			mount = cgroup{dir: "memory", limitFile: "memory.limit_in_bytes", counters: []string{"total_rss", "total_shmem"}}
		} else if len(membership.Controllers) > 0 {
			continue
		}

		// The limit may be that of an ancestor. A container may also have its own cgroup mounted as the top one.
		dir := filepath.Join(root, mount.dir)
		for name := range strings.SplitSeq(membership.Path, "/") {
			dir = filepath.Join(dir, name)

			if c := (&cgroup{dir: dir, limitFile: mount.limitFile, counters: mount.counters}); c.limit() < lowest.limit() {
				lowest = c
			}
		}
	}

	return lowest
}

// limit returns the limit in bytes, or noLimit. It can change, because Kubernetes resizes running containers.
func (c *cgroup) limit() int64 {
	limit := int64(noLimit)

	if c != nil {
		text, _ := os.ReadFile(filepath.Join(c.dir, c.limitFile))
		_, _ = fmt.Sscan(string(text), &limit) // fails on "max", and without the file
	}

	return min(limit, noLimit)
}

// used returns the bytes that all processes of the cgroup occupy. Missing counters count as 0.
func (c *cgroup) used() (sum int64) {
	text, _ := os.ReadFile(filepath.Join(c.dir, "memory.stat"))

	for line := range strings.Lines(string(text)) {
		if name, value, _ := strings.Cut(line, " "); slices.Contains(c.counters, name) {
			n, _ := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
			sum += n
		}
	}

	return sum
}

// peak returns the process's peak resident memory in bytes.
func (p *Process) peak() int64 { return readMemory(procfs.NewProc(p.cmd.Process.Pid)).peak }

// anonymousMemory returns the resident bytes of a process, without the pages of the program, which all children share.
func anonymousMemory(pid int) int64 { return readMemory(procfs.NewProc(pid)).anonymous }

// residentMemory is the memory of a process, in bytes.
type residentMemory struct{ peak, anonymous int64 }

// readMemory takes the results of procfs.NewProc. It returns zeros once the process begins to exit, and on systems
// without Linux's /proc.
func readMemory(process procfs.Proc, err error) residentMemory {
	if err != nil {
		return residentMemory{}
	}

	status, _ := process.NewStatus() // empty after an error

	// gVisor reports resident memory only as VmRSS.
	return residentMemory{
		peak:      int64(cmp.Or(status.VmHWM, status.VmRSS)),   // #nosec G115 -- far below the limit
		anonymous: int64(cmp.Or(status.RssAnon, status.VmRSS)), // #nosec G115 -- far below the limit
	}
}
