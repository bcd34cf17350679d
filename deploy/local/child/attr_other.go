//go:build !linux

package child

import "syscall"

// Attributes gives a child its own process group. The argument is used only on Linux, where it is the signal that
// the child receives if this process dies.
func Attributes(syscall.Signal) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
