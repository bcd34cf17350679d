package forward

import (
	"fmt"
	"io"
	"net"
	"net/netip"
)

// ClaimExit marks addr as in use until the result is closed or the process exits. The mark is an abstract socket, which
// every process in the network namespace can see, so providers with different state directories respect it too.
func ClaimExit(addr netip.Addr) (io.Closer, error) {
	conn, err := net.ListenUnixgram("unixgram", claimName(addr))
	if err != nil {
		return nil, fmt.Errorf("another proxy uses the exit address %s: %w", addr, err)
	}
	return conn, nil
}

// IsExitClaimed reports whether a running proxy has claimed addr.
func IsExitClaimed(addr netip.Addr) bool {
	conn, err := net.DialUnix("unixgram", nil, claimName(addr))
	if err == nil {
		_ = conn.Close() // Nothing was written.
	}
	return err == nil
}

func claimName(addr netip.Addr) *net.UnixAddr {
	return &net.UnixAddr{Net: "unixgram", Name: "@fairlead-exit-" + addr.String()}
}
