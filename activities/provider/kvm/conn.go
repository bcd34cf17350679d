package kvm

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/digitalocean/go-libvirt"
	"github.com/digitalocean/go-libvirt/socket/dialers"
	"github.com/skeema/knownhosts"
	"golang.org/x/crypto/ssh"
)

const (
	dialTimeout       = 20 * time.Second
	keepaliveInterval = 15 * time.Second
	keepaliveTimeout  = 30 * time.Second

	// Limits of a libvirt packet, including its length word.
	minPacket = 28
	maxPacket = 32<<20 + 4
)

var errClosed = errors.New("connection closed")

// conn is a libvirt connection over SSH. go-libvirt has no timeouts and its
// Disconnect is itself an RPC, so closing the TCP connection is the only way to
// interrupt a call.
type conn struct {
	libvirt *libvirt.Libvirt
	// open is canceled when the connection closes. context.Cause then returns the reason.
	open  context.Context
	close context.CancelCauseFunc
}

func (h *hostSettings) dial(ctx context.Context) (*conn, error) {
	config, err := h.sshConfig()
	if err != nil {
		return nil, &hostError{"InvalidCredentials", err}
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	tcp, err := new(net.Dialer).DialContext(ctx, "tcp", h.Address)
	if err != nil {
		return nil, err
	}
	c := &conn{}
	c.open, c.close = context.WithCancelCause(context.Background()) // #nosec G118 -- the caller closes the connection
	context.AfterFunc(c.open, func() { _ = tcp.Close() })
	done := make(chan error, 1)
	go func() { done <- h.handshake(c, tcp, config) }()
	select {
	case err = <-done:
	case <-ctx.Done():
		err = fmt.Errorf("connect: %w", ctx.Err())
	}
	if err != nil {
		c.close(err)
		return nil, err
	}
	return c, nil
}

func (h *hostSettings) sshConfig() (*ssh.ClientConfig, error) {
	key, err := os.ReadFile(h.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("keyFile: %w", err)
	}
	signer, err := ssh.ParsePrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("keyFile %s: %w", h.KeyFile, err)
	}
	known, err := knownhosts.NewDB(h.KnownHostsFile)
	if err != nil {
		return nil, fmt.Errorf("knownHostsFile: %w", err)
	}
	return &ssh.ClientConfig{
		User: h.User, Auth: []ssh.AuthMethod{ssh.PublicKeys(signer)}, HostKeyCallback: known.HostKeyCallback(),
		// Accept only the key types that the known-hosts file lists for this host. Otherwise a host with several
		// keys may present one that the file lacks, and fail verification.
		HostKeyAlgorithms: known.HostKeyAlgorithms(h.Address),
	}, nil
}

func (h *hostSettings) handshake(c *conn, tcp net.Conn, config *ssh.ClientConfig) error {
	sshConn, channels, requests, err := ssh.NewClientConn(tcp, h.Address, config)
	if err != nil {
		return h.handshakeError(err)
	}
	client := ssh.NewClient(sshConn, channels, requests)
	go c.keepalive(client)
	socket, err := client.Dial("unix", h.Socket)
	if err == nil {
		c.libvirt = libvirt.NewWithDialer(dialers.NewAlreadyConnected(&framedConn{Conn: socket, reader: bufio.NewReader(socket), fail: c.close, calls: newCallLog(h.Name)}))
		err = c.libvirt.ConnectToURI(libvirt.QEMUSystem)
	}
	if err != nil {
		return &hostError{"LibvirtUnavailable", fmt.Errorf("connect to %s as user %s: %w", h.Socket, h.User, err)}
	}
	return nil
}

func (h *hostSettings) handshakeError(err error) error {
	switch {
	case knownhosts.IsHostKeyChanged(err):
		return &hostError{"HostKeyChanged", fmt.Errorf("the host key of %s differs from the one in %s; verify the new key, then update the file", h.Address, h.KnownHostsFile)}
	case knownhosts.IsHostUnknown(err):
		return &hostError{"HostKeyUnknown", fmt.Errorf("%s has no entry for %s", h.KnownHostsFile, h.Address)}
	case strings.Contains(err.Error(), "unable to authenticate"): // x/crypto/ssh has no error type for this.
		return &hostError{"InvalidCredentials", fmt.Errorf("log in as %s with %s: %w", h.User, h.KeyFile, err)}
	}
	return err
}

func (c *conn) keepalive(client *ssh.Client) {
	for {
		select {
		case <-c.open.Done():
			return
		case <-time.After(keepaliveInterval):
		}
		timeout := time.AfterFunc(keepaliveTimeout, func() { c.close(errors.New("SSH keepalive timed out")) })
		if _, _, err := client.SendRequest("keepalive@openssh.com", true, nil); err != nil {
			c.close(err)
		}
		timeout.Stop()
	}
}

// framedConn validates packet lengths. On a length below the header size,
// go-libvirt panics in its own goroutine, which would crash the process.
type framedConn struct {
	net.Conn
	reader    *bufio.Reader
	remaining int // unread bytes of the current packet
	fail      func(error)
	calls     *callLog
}

func (c *framedConn) Write(p []byte) (int, error) {
	c.calls.sent(p)
	return c.Conn.Write(p)
}

func (c *framedConn) Read(p []byte) (n int, err error) {
	defer func() {
		if err != nil {
			c.fail(fmt.Errorf("libvirt connection lost: %w", err))
		}
	}()
	if c.remaining == 0 {
		word, err := c.reader.Peek(4)
		if err != nil {
			return 0, err
		}
		length := binary.BigEndian.Uint32(word)
		if length < minPacket || length > maxPacket {
			return 0, fmt.Errorf("invalid packet length %d", length)
		}
		c.remaining = int(length)
		if header, err := c.reader.Peek(minPacket); err == nil {
			c.calls.received(header)
		}
	}
	n, err = c.reader.Read(p[:min(len(p), c.remaining)])
	c.remaining -= n
	return n, err
}
