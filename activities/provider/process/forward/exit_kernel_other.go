//go:build !linux

package forward

import (
	"errors"
	"net/netip"
	"syscall"
)

var errNotLinux = errors.New("exit addresses require Linux")

// PrepareExitSocket is not supported on this system.
func PrepareExitSocket(syscall.RawConn) error { return errNotLinux }

func lookUpRoute(netip.Addr) (local bool, link int, err error) { return false, 0, errNotLinux }
