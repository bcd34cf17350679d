package process

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/process/forward"
)

// sharedLog receives only the errors that end a shared process.
const sharedLog = ".shared.log"

// startShared runs a proxy in the state directory's shared process, and waits until it listens. A proxy that starts
// too late cannot leak, because it runs only while it holds its lock file.
func (p *Provider) startShared(ctx context.Context, c *child, args []string) error {
	req := forward.SharedRequest{Args: args, LockFile: c.lockPath, LogFile: filepath.Join(c.dir, logFile)}
	err := p.requestProxy(ctx, c, req)
	if err != nil && c.exited == nil { // The process may have been exiting, after its last proxy was deleted.
		err = p.requestProxy(ctx, c, req)
	}
	return err
}

func (p *Provider) requestProxy(ctx context.Context, c *child, req forward.SharedRequest) error {
	conn, err := p.dialShared(ctx)
	if err != nil {
		return err
	}
	exited := make(chan string, 1)
	var reading sync.WaitGroup
	defer reading.Wait()
	defer func() { _ = conn.Close() }()
	reading.Go(func() {
		var result string
		if json.NewEncoder(conn).Encode(req) != nil || json.NewDecoder(conn).Decode(&result) != nil {
			result = "see " + filepath.Join(p.stateDir, sharedLog)
		}
		exited <- result
	})
	c.exited = exited
	return c.waitListening(ctx)
}

// dialShared connects to the shared process, and starts one if none is running.
func (p *Provider) dialShared(ctx context.Context) (net.Conn, error) {
	path, err := exec.LookPath(p.command[0])
	if err != nil {
		return nil, fmt.Errorf("find the proxy program: %w: %w", err, provider.ErrPermanent)
	}
	program, err := os.Stat(path)
	if err != nil {
		return nil, diskError("find the proxy program", err)
	}
	unlock, err := p.lockAddresses(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	dir, err := os.Open(p.stateDir)
	if err != nil {
		return nil, diskError("open the state directory", err)
	}
	defer func() { _ = dir.Close() }()
	// A socket's path is limited to 107 bytes, so it goes through the descriptor. Each version of the program has its
	// own socket, so that new proxies do not run old code after an upgrade.
	socket := &net.UnixAddr{Net: "unix", Name: fmt.Sprintf("/proc/self/fd/%d/.shared-%x-%x", dir.Fd(), program.ModTime().Unix(), program.Size())}
	conn, err := net.DialUnix("unix", nil, socket)
	switch {
	case err == nil:
		return conn, nil
	case errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, os.ErrNotExist):
		return p.spawnShared(socket)
	}
	return nil, fmt.Errorf("connect to the shared process: %w: %w", err, provider.ErrTransient)
}

// spawnShared starts a shared process. It connects first, because the process exits only after a connection has
// ended, and would otherwise remain if this program were killed.
func (p *Provider) spawnShared(socket *net.UnixAddr) (net.Conn, error) {
	_ = os.Remove(socket.Name) // If a stale socket remains, listening fails.
	l, err := net.ListenUnix("unix", socket)
	if err != nil {
		return nil, diskError("create the socket of the shared process", err)
	}
	l.SetUnlinkOnClose(false)
	defer func() { _ = l.Close() }()
	if err := os.Chmod(socket.Name, 0o600); err != nil {
		return nil, diskError("protect the socket of the shared process", err)
	}
	inherited, err := l.File()
	if err != nil {
		return nil, diskError("pass the socket to the shared process", err)
	}
	defer func() { _ = inherited.Close() }()
	conn, err := net.DialUnix("unix", nil, socket)
	if err != nil {
		return nil, diskError("connect to the shared process", err)
	}

	cmd, err := p.spawn(filepath.Join(p.stateDir, sharedLog), 0, []string{"--" + forward.SharedFlag}, inherited)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	go func() { _ = cmd.Wait() }() // This reaps the process, which may outlive this program.
	return conn, nil
}
