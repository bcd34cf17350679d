//go:build !linux

package exit

import (
	"errors"
	"net/netip"
	"syscall"
)

var errNotLinux = errors.New("exit addresses require Linux")

// PrepareSocket is not supported on this system.
func PrepareSocket(syscall.RawConn) error { return errNotLinux }

func lookUpRoute(netip.Addr) (local bool, link int, err error) { return false, 0, errNotLinux }
