//go:build !linux

package child

import "syscall"

// attributes starts the render subprocess in its own process group. Unlike the Linux version, it does not have the
// kernel kill the subprocess when the parent dies. An orphaned subprocess exits when its input closes.
func attributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
