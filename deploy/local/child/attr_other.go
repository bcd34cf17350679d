//go:build !linux

package child

import "syscall"

// attributes gives a child its own process group. The argument is used only on Linux, where it is the signal that
// the child receives if this process dies.
func attributes(syscall.Signal) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
