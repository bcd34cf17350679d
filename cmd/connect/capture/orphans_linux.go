package capture

import (
	"math"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// orphanGrace allows for a browser's helpers, which exit just after the browser.
	orphanGrace = time.Second
	orphanPoll  = 10 * time.Millisecond
	// offsetPID is that of si_pid in a siginfo_t, on 64-bit systems.
	offsetPID = 16
)

// Resume answers calls in a Successor, until no captured process remains. The policy must not redirect them. Where Yama
// restricts ptrace, a successor cannot read addresses, and so refuses every connection over IP.
func Resume(policy Policy) {
	const never = math.MaxUint32 // poll ignores the descriptor -1

	(&Capture{Policy: policy}).serve(os.Stdin.Fd(), never)
}

// handOver starts the successor, which outlives this process. If that fails, so do the orphans' calls.
func (c *Capture) handOver(listener *os.File) {
	// The successor must not retain a lock or a pipe that this process has inherited.
	descriptors, _ := os.ReadDir("/proc/self/fd")
	for _, entry := range descriptors {
		if fd, _ := strconv.Atoi(entry.Name()); fd > unix.Stderr {
			unix.CloseOnExec(fd)
		}
	}

	c.Successor.Stdin = listener
	c.Successor.SysProcAttr = &unix.SysProcAttr{Setsid: true}
	_ = c.Successor.Start()
}

// reapOrphans collects the exit status of every child but the command, so that adopted processes leave no zombies.
// stop reports whether any are still running, which it cannot know beside inherited children.
func reapOrphans(command int, inherited bool) (stop func(await func() bool) (orphans bool)) {
	exits := make(chan os.Signal, 1)
	signal.Notify(exits, unix.SIGCHLD)

	var reaping sync.WaitGroup

	reaping.Go(func() {
		for range exits {
			reap(command)
		}
	})

	return func(await func() bool) bool {
		signal.Stop(exits)
		close(exits)
		reaping.Wait()

		for deadline := time.Now().Add(orphanGrace); !inherited && reap(command); time.Sleep(orphanPoll) {
			if time.Now().After(deadline) && !await() {
				return true
			}
		}

		return false
	}
}

// reap collects the children that have exited, up to the command, and reports whether any child remains.
func reap(command int) bool {
	for {
		var info unix.Siginfo

		err := unix.Waitid(unix.P_ALL, 0, &info, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil)

		pid := int(*(*int32)(unsafe.Add(unsafe.Pointer(&info), offsetPID))) // #nosec G103
		if pid == 0 || pid == command {
			return err == nil
		}

		_, _ = unix.Wait4(pid, nil, unix.WNOHANG, nil)
	}
}
