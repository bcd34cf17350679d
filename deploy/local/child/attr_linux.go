package child

import "syscall"

// attributes gives a child its own process group, so that the terminal's Ctrl-C does not bypass the ordered
// shutdown. The child receives deathSignal if this process dies.
func attributes(deathSignal syscall.Signal) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: deathSignal}
}
