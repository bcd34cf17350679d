package forward

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"
)

const dialTimeout = 15 * time.Second

// dialer makes all outgoing connections.
type dialer struct {
	net.Dialer
	from netip.Addr // source address; the zero value lets the system choose
}

func newDialer(from string) (*dialer, error) {
	d := &dialer{Dialer: net.Dialer{Timeout: dialTimeout, KeepAlive: 30 * time.Second}}
	if from == "" {
		return d, nil
	}
	addr, err := netip.ParseAddr(from)
	if err != nil {
		return nil, fmt.Errorf("address to dial from: %w", err)
	}
	d.from = addr
	d.LocalAddr = net.TCPAddrFromAddrPort(netip.AddrPortFrom(addr, 0))
	return d, nil
}

// dial connects to a target. Its errors are returned to clients.
func (d *dialer) dial(ctx context.Context, network, target string) (net.Conn, error) {
	conn, err := d.DialContext(ctx, network, target)
	if err != nil && d.isRemoteTarget(err) {
		return nil, fmt.Errorf("%s cannot be reached from the loopback address %s: this proxy reaches targets on its own machine only (%w)",
			target, d.from, err)
	}
	return conn, err
}

// isRemoteTarget reports whether err means that the target is on another machine. The kernel does not route packets
// with a loopback source address to other machines.
func (d *dialer) isRemoteTarget(err error) bool {
	return d.from.IsLoopback() && (errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENETUNREACH))
}
