//go:build !linux || !(amd64 || arm64)

package http1

import "net"

// Direct returns c. On Linux, it returns a faster connection.
func Direct(c Socket) net.Conn { return c }

// Cork does nothing on this platform.
func Cork(Socket) {}

// Pending finds nothing on this platform.
func Pending(Socket, []byte) (n int, closed bool) { return 0, false }
