package forward

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"syscall"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// noRoute holds the kernel's answers for a destination without a route, or with an unreachable, prohibit or blackhole
// route.
var noRoute = []unix.Errno{unix.ENETUNREACH, unix.EHOSTUNREACH, unix.EACCES, unix.EINVAL}

// PrepareExitSocket prepares a socket for binding to an exit address.
func PrepareExitSocket(c syscall.RawConn) (err error) {
	controlErr := c.Control(func(fd uintptr) {
		socket := int(fd) // #nosec G115 -- a file descriptor
		err = errors.Join(
			// An IPv6 address that has only a local route could not be bound otherwise. This needs no privilege.
			unix.SetsockoptInt(socket, unix.SOL_IP, unix.IP_FREEBIND, 1),
			// Choose the port when connecting, so that connections to different targets can share it.
			unix.SetsockoptInt(socket, unix.SOL_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1))
	})
	return errors.Join(controlErr, err)
}

// lookUpRoute reports whether the kernel delivers packets for addr to this machine. If not, link is the index of the
// interface that they leave by, or 0.
func lookUpRoute(addr netip.Addr) (local bool, link int, err error) {
	routes, err := netlink.RouteGet(addr.AsSlice())
	errno, _ := errors.AsType[unix.Errno](err)
	switch {
	case slices.Contains(noRoute, errno):
		return false, 0, nil
	case err != nil || len(routes) == 0:
		return false, 0, fmt.Errorf("look up the route to %s: %w", addr, err)
	}
	return routes[0].Type == unix.RTN_LOCAL || routes[0].Type == unix.RTN_ANYCAST, routes[0].LinkIndex, nil
}
