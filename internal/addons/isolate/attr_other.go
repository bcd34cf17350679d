//go:build !linux

package isolate

import (
	"syscall"
	"time"
)

// attributes starts the render subprocess in its own process group. Unlike the Linux version, it does not have the
// kernel kill the subprocess when the parent dies. An orphaned subprocess exits when its input closes.
func attributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// cpuTime is unknown, so all elapsed time counts as work.
func (*Process) cpuTime() time.Duration { return 0 }

func (*Process) hasUnreadInput() bool { return false }
