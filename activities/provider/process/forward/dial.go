package forward

import (
	"cmp"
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
	// isExit is true if from is an exit address (see Options.Exit).
	isExit bool
}

func newDialer(o Options) (*dialer, error) {
	if o.Exit != "" && o.DialFrom != "" || o.Exit == "" && o.AllowDestinations != "" {
		return nil, errors.New("--exit excludes --dial-from, and --allow-destinations requires --exit")
	}
	from := cmp.Or(o.Exit, o.DialFrom)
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
	if o.Exit != "" {
		return d, d.useExit(o.AllowDestinations)
	}
	return d, nil
}

// dial connects to a target. Its errors are returned to clients.
func (d *dialer) dial(ctx context.Context, network, target string) (net.Conn, error) {
	conn, err := d.DialContext(ctx, network, target)
	// The dialer skips the target's addresses of the other IP version. If none is left, its error names the source.
	if mismatch, ok := errors.AsType[*net.AddrError](err); ok && d.isExit && mismatch.Addr == d.LocalAddr.String() {
		return nil, fmt.Errorf("%w of the exit address %s", errUnroutable, d.from)
	}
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
