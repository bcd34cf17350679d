package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/process/forward"
)

const (
	// startTimeout is how long a process may take to start listening.
	startTimeout = 10 * time.Second
	// stopGrace is how long a process may take to exit after SIGTERM. Its connections get half of that to
	// finish.
	stopGrace    = 2 * time.Second
	pollInterval = 5 * time.Millisecond
)

// child is a process that has been started and is not listening yet.
type child struct {
	dir      string
	lockPath string
	// exited delivers the exit status. It is nil after the status has been received, and also if the process was
	// started by an earlier call to Create.
	exited <-chan string
}

// start runs the proxy of r and waits until it listens. After a failure, the instance is no longer halted, so it is
// replaced.
func (p *Provider) start(ctx context.Context, dir string, r *record) error {
	// Clear the lock file, so that the previous process is not mistaken for the new one. Seize clears and locks the
	// file. Release that lock at once, so that the new process can take it.
	release, err := forward.SeizeLiveness(filepath.Join(dir, r.LifeFile))
	if err != nil {
		return err
	}
	if err := release(); err != nil {
		return err
	}
	return p.launch(ctx, dir, r)
}

// launch is start without clearing the lock file.
func (p *Provider) launch(ctx context.Context, dir string, r *record) error {
	c := &child{dir: dir, lockPath: filepath.Join(dir, r.LifeFile)}
	if err := tryAddress(ctx, r.addrPort()); errors.Is(err, syscall.EADDRINUSE) {
		return takenError(r.addrPort(), err)
	} else if err != nil {
		return err
	}
	if r.Exit.IsValid() { // The address may not have been configured again after a reboot.
		if err := p.exits.Verify(r.Exit); err != nil {
			return err
		}

		if forward.IsExitClaimed(r.Exit) {
			return fmt.Errorf("another proxy uses the exit address %s: %w", r.Exit, provider.ErrTransient)
		}
	}
	if err := provider.Overdue(ctx); err != nil {
		return fmt.Errorf("start the process: %w: %w", err, provider.ErrTransient)
	}
	if r.Exit.IsValid() {
		return p.startShared(ctx, c, proxyArgs(dir, r))
	}
	cmd, err := p.spawn(filepath.Join(dir, logFile), os.O_TRUNC, proxyArgs(dir, r))
	if err != nil {
		return err
	}
	exited := make(chan string, 1)
	// This goroutine waits for the process to exit and reaps it, so it keeps running after start returns. Nothing
	// waits for the goroutine, because the process may outlive this program.
	go func() { exited <- exitStatus(cmd.Wait()) }()
	c.exited = exited
	err = c.waitListening(ctx)
	if err != nil { // Kill the process even if ctx has expired. Otherwise it would keep running untracked.
		_ = cmd.Process.Kill() // It may have exited already.
		waitCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), startTimeout)
		defer cancel()
		c.waitExit(waitCtx)
	}
	return err
}

// proxyArgs returns the flags of the proxy of r.
func proxyArgs(dir string, r *record) []string {
	o := forward.Options{
		Listen:    r.addrPort().String(),
		DialFrom:  r.Address.String(),
		LockFile:  filepath.Join(dir, r.LifeFile),
		StopGrace: stopGrace / 2,
	}
	if r.Exit.IsValid() {
		o.DialFrom, o.Exit, o.AllowDestinations = "", r.Exit.String(), strings.Join(r.AllowDestinations, ",")
	}
	if r.Auth {
		o.AuthFile = filepath.Join(dir, authFile)
	}
	return o.Args()
}

// spawn starts the process in its own session. The process inherits only PATH, because the rest of the
// environment may hold secrets.
func (p *Provider) spawn(logPath string, logFlag int, flags []string, inherited ...*os.File) (*exec.Cmd, error) {
	log, err := os.OpenFile(logPath, os.O_WRONLY|os.O_CREATE|os.O_APPEND|logFlag, 0o600) // #nosec G304 -- a path of the state directory
	if err != nil {
		return nil, diskError("open the log of an instance", err)
	}
	defer func() { _ = log.Close() }() // the process has its own descriptor
	args := append(append([]string{}, p.command[1:]...), flags...)
	cmd := exec.Command(p.command[0], args...) // #nosec G204 -- the program is the operator's choice
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	cmd.Stdout, cmd.Stderr = log, log
	cmd.ExtraFiles = inherited
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		class := provider.ErrPermanent
		if errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.ENOMEM) || errors.Is(err, syscall.ETXTBSY) {
			class = provider.ErrTransient
		}
		return nil, fmt.Errorf("run the proxy program: %w: %w", err, class)
	}
	return cmd, nil
}

// waitListening waits until the process listens. It fails if the process exits or startTimeout passes.
func (c *child) waitListening(ctx context.Context) error {
	timeout := time.NewTimer(startTimeout)
	defer timeout.Stop()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		s, err := forward.ReadLiveness(c.lockPath)
		switch {
		case err != nil:
			return err
		case s.Listening:
			return nil
		case s.PID == 0 && c.exited == nil:
			return c.startError("the process exited before listening")
		}
		select {
		case status := <-c.exited:
			c.exited = nil
			if s, lookErr := forward.ReadLiveness(c.lockPath); lookErr == nil && s.PID != 0 {
				continue // Our process exited, but another one holds the lock file. Wait for that one to listen.
			}
			return c.startError("the process exited immediately (" + status + ")")
		case <-timeout.C:
			return c.startError("the process is not listening after " + startTimeout.String())
		case <-ctx.Done():
			return fmt.Errorf("the process is not listening yet: %w: %w", ctx.Err(), provider.ErrTransient)
		case <-tick.C:
		}
	}
}

// waitExit waits for a process that was killed.
func (c *child) waitExit(ctx context.Context) {
	if c.exited == nil {
		return
	}
	select {
	case <-c.exited:
	case <-ctx.Done():
	}
}

func (c *child) startError(what string) error {
	return fmt.Errorf("%s; last log line: %s: %w", what, lastLine(filepath.Join(c.dir, logFile)), provider.ErrTransient)
}

func exitStatus(err error) string {
	if err == nil {
		return "exit status 0"
	}
	return err.Error()
}

// lastLine returns the last non-blank line of a log, or "nothing".
func lastLine(path string) string {
	const tail = 2048
	f, err := os.Open(path) // #nosec G304 -- a path of the state directory
	if err != nil {
		return "nothing"
	}
	defer func() { _ = f.Close() }()
	if info, err := f.Stat(); err == nil && info.Size() > tail {
		_, _ = f.Seek(-tail, io.SeekEnd) // On failure, the log is read from the start.
	}
	data, err := io.ReadAll(io.LimitReader(f, tail))
	text := strings.TrimSpace(string(data))
	if err != nil || text == "" {
		return "nothing"
	}
	return text[strings.LastIndexByte(text, '\n')+1:]
}
