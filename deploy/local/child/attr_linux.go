package child

import "syscall"

// attributes gives a child its own process group. Otherwise the terminal's Ctrl-C would signal all children at
// once, before Group.Stop could stop them in order. The child receives deathSignal if this process dies.
func attributes(deathSignal syscall.Signal) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: deathSignal}
}
