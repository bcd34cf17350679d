//go:build soak && node

package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// smallMachine has the 1 GB of memory and 2 GB of disk that the guide requires.
type smallMachine struct {
	*machine
	// eventsFile counts the processes that were killed for memory.
	eventsFile string
}

func newSmallMachine(t *testing.T) *smallMachine {
	const memory, disk = 1_000_000_000, 2_000_000_000
	cgroup, limitFile, eventsFile := fmt.Sprint("/sys/fs/cgroup/", filepath.Base(scratch)), "memory.max", "memory.events"
	if _, v1, ok := strings.Cut(shell(t, "grep :memory: /proc/self/cgroup || true"), ":memory:"); ok {
		cgroup, limitFile, eventsFile = filepath.Join("/sys/fs/cgroup/memory", v1, filepath.Base(scratch)), "memory.limit_in_bytes", "memory.oom_control"
	}
	shell(t, "mkdir %s; echo %d > %[1]s/%[3]s", cgroup, memory, limitFile)
	t.Cleanup(func() { shell(t, "for i in $(seq 50); do rmdir %s && exit; sleep 0.2; done; false", cgroup) })
	// A cached page is charged to the cgroup that read it first, so the programs must leave the cache.
	for _, program := range strings.Fields(shell(t, "ls %s/bin/* %[1]s/libexec/fairlead/*", prefix)) {
		f, err := os.Open(program)
		check(t, err)
		check(t, f.Sync())
		check(t, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
		check(t, f.Close())
	}
	m := &smallMachine{machine: newMachine(t, ""), eventsFile: filepath.Join(cgroup, eventsFile)}
	m.cgroupProcs = cgroup + "/cgroup.procs"
	// A tmpfs would be charged to the memory limit. The programs take their part of the disk.
	shell(t, `umount %[1]s; truncate -s %[3]d %[2]s; mkfs.ext4 -q %[2]s; mount -o loop %[2]s %[1]s; rmdir %[1]s/lost+found; chown %[4]d %[1]s`,
		stateDir, m.dir+"/state/disk", disk-m.number("du -sb %s | cut -f1", prefix), serviceUser)
	return m
}

// number runs a command line that prints an integer.
func (m *machine) number(format string, args ...any) int {
	m.t.Helper()
	n, err := strconv.Atoi(m.run(format, args...))
	check(m.t, err)
	return n
}

// memory logs the proportional set size of each process. It returns their sum in bytes, and the part that the kernel
// cannot evict.
func (m *smallMachine) memory() (total, anonymous int) {
	m.t.Helper()
	for _, pid := range strings.Fields(m.run("cat %s", m.cgroupProcs)) {
		var name string
		var all, anon int
		_, err := fmt.Sscan(m.run("cat /proc/%s/comm; awk '/^Pss(_Anon)?:/ { print $2 }' /proc/%[1]s/smaps_rollup", pid), &name, &all, &anon)
		check(m.t, err)
		total += all << 10
		anonymous += anon << 10
		m.t.Logf("%s: %d MB (%d anonymous)", name, all<<10/1e6, anon<<10/1e6)
	}
	m.t.Logf("total PSS: %d MB (%d anonymous)", total/1e6, anonymous/1e6)
	return total, anonymous
}

func (m *smallMachine) checkNothingRestarted() {
	m.t.Helper()
	if out, err := m.try(fmt.Sprintf("grep 'oom_kill ' %s; ! fairlead status | grep restarts: && grep -qx 'oom_kill 0' %[1]s", m.eventsFile)); err != nil {
		m.t.Errorf("a process was killed or restarted:\n%s", out)
	}
}
