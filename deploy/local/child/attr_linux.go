package child

import "syscall"

// Attributes gives a child its own process group. Otherwise the terminal's Ctrl-C would signal all children at
// once, before Group.Stop could stop them in order. The child receives deathSignal if this process dies.
func Attributes(deathSignal syscall.Signal) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: deathSignal}
}
