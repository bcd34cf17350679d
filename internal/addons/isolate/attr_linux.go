package isolate

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

func attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// cpuTime returns the CPU time of all threads of the process, or 0 if it is unknown.
func (p *Process) cpuTime() time.Duration {
	var used unix.Timespec

	// This is the clock that clock_getcpuclockid(3) returns.
	_ = unix.ClockGettime(int32(^p.cmd.Process.Pid<<3|2), &used) // #nosec G115 -- a PID has at most 22 bits

	return time.Duration(used.Nano())
}

func (p *Process) hasUnreadInput() bool {
	unread, _ := unix.IoctlGetUint32(int(p.stdin.Fd()), unix.TIOCINQ) // #nosec G115 -- a file descriptor
	return unread > 0
}
