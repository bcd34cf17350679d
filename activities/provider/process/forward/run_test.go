package forward

import (
	"net"
	"net/http"
	"testing"
)

// peerConn is a connection from a given address.
type peerConn struct {
	net.Conn

	peer   net.IP
	closed bool
}

func (c *peerConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: c.peer} }

func (c *peerConn) Close() error {
	c.closed = true
	return nil
}

func TestOnlyLoopbackClientsStayConnected(t *testing.T) {
	for peer, wantClosed := range map[string]bool{"127.0.0.1": false, "127.8.9.10": false, "::1": false, "192.0.2.1": true} {
		conn := &peerConn{peer: net.ParseIP(peer)}
		if closeRemote(conn, http.StateNew); conn.closed != wantClosed {
			t.Errorf("connection from %s: closed is %v, want %v", peer, conn.closed, wantClosed)
		}
	}
}
