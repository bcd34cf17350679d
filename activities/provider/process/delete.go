package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/process/forward"
)

// Delete stops the process and removes the instance before it returns. It ignores an instance of another
// cluster.
func (p *Provider) Delete(ctx context.Context, id provider.ID) error {
	return p.remove(ctx, id, func(o provider.Owner) bool { return o.ClusterID == p.clusterID })
}

// DeleteAll deletes every instance in the state directory, including those of other clusters. It also stops the
// processes of disowned instances, which Fairlead no longer manages but has left running (see Disown). Call it
// before removing the directory.
func (p *Provider) DeleteAll(ctx context.Context) error {
	if _, err := os.Stat(p.stateDir); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	stateID, err := readDirIdentity(p.stateDir)
	// If the state directory's identity file is missing, create it with a new random ID, because p.remove fails
	// without it. Any ID works here: p.remove only checks that the file matches the stateID passed to it below.
	if errors.Is(err, os.ErrNotExist) {
		if err = p.createStateDir(); err == nil {
			stateID, err = readDirIdentity(p.stateDir)
		}
	}
	if err != nil {
		return err
	}
	names, err := p.instanceNames()
	if err != nil {
		return err
	}
	var errs []error
	for _, name := range names {
		errs = append(errs, p.remove(ctx, provider.ID{Place: p.stateDir + idSeparator + stateID, Name: name}, func(provider.Owner) bool { return true }))
	}
	disowned, err := filepath.Glob(filepath.Join(p.stateDir, disownedPrefix+"*"))
	if err != nil {
		return err
	}
	for _, dir := range disowned {
		release, err := stopAll(ctx, dir)
		if err == nil {
			release()
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// lockInstance locks an instance until unlock is called. It also returns a copy of p that uses the state directory
// named in id.Place, and the instance's own directory.
func (p *Provider) lockInstance(ctx context.Context, id provider.ID) (scoped *Provider, dir string, unlock func(), err error) {
	if scoped, err = p.forPlace(id.Place); err != nil {
		return nil, "", nil, err
	}
	if dir, err = scoped.dir(id); err != nil {
		return nil, "", nil, err
	}
	unlock, err = scoped.lockName(ctx, id.Name)
	return scoped, dir, unlock, err
}

func (p *Provider) remove(ctx context.Context, id provider.ID, ours func(provider.Owner) bool) error {
	p, dir, unlock, err := p.lockInstance(ctx, id)
	if err != nil {
		return err
	}
	defer unlock()
	r, err := readRecord(dir)
	switch {
	case errors.Is(err, provider.ErrNotFound):
		return p.confirmAbsent(nil)
	case errors.Is(err, errDamaged): // Continue without the record: stopAll needs only the lock files.
	case err != nil:
		return err
	case !ours(r.Owner):
		return nil
	}
	// A proxy process holds a lock file in dir while it runs. stopAll stops the process and takes that lock. Keep
	// the lock until the directory is gone, because a process that was just started may not have locked the file
	// yet. Such a process then fails to get the lock, and exits.
	release, err := stopAll(ctx, dir)
	if err != nil {
		return fmt.Errorf("stop the process of instance %s: %w", id.Name, err)
	}
	defer release()
	if r != nil && r.Exit.IsValid() {
		if err := p.releaseExit(ctx, r.Exit); err != nil {
			return err
		}
	}
	return p.removeDir(dir)
}

// stopAll calls stopProcess for each lock file in dir. There is only one, unless the directory was modified
// externally.
func stopAll(ctx context.Context, dir string) (release func(), err error) {
	paths, err := filepath.Glob(filepath.Join(dir, lockFilePrefix+"*"))
	if err != nil {
		return nil, err
	}
	var releases []func() error
	release = func() {
		for _, r := range releases {
			_ = r() // This only closes the lock file, which has no data to lose.
		}
	}
	for _, path := range paths {
		r, err := stopProcess(ctx, path)
		if err != nil {
			release()
			return nil, err
		}
		releases = append(releases, r)
	}
	return release, nil
}

// removeUnstarted removes an instance that could not be started.
func (p *Provider) removeUnstarted(dir, lifePath string) error {
	release, err := forward.SeizeLiveness(lifePath)
	if err != nil {
		return err
	}
	// release only closes the lock file, which has no data to lose.
	defer func() { _ = release() }()
	return p.removeDir(dir)
}

// stopProcess stops the process that holds the lock file at path, with SIGTERM and then SIGKILL. A shared process
// stops only that proxy. No process can start on the file until release is called.
func stopProcess(ctx context.Context, path string) (release func() error, err error) {
	graceCtx, cancel := context.WithTimeout(ctx, stopGrace)
	defer cancel()
	release, err = signalUntilGone(graceCtx, path, syscall.SIGTERM)
	if err == nil || ctx.Err() != nil || !errors.Is(err, forward.ErrAlive) {
		return release, err
	}
	return signalUntilGone(ctx, path, syscall.SIGKILL)
}

// signalUntilGone sends sig once to each process that holds the lock file. It returns when it has locked the
// file itself with forward.SeizeLiveness.
func signalUntilGone(ctx context.Context, path string, sig os.Signal) (release func() error, err error) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	lastSignaled := 0
	for {
		release, err = forward.SeizeLiveness(path)
		if !errors.Is(err, forward.ErrAlive) {
			return release, err
		}
		if lastSignaled, err = signalHolder(path, sig, lastSignaled); err != nil {
			return nil, err
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("process %d is still running after %s: %w: %w", lastSignaled, sig, forward.ErrAlive, ctx.Err())
		case <-tick.C:
		}
	}
}

// signalHolder signals the process that holds the lock file, unless its PID equals lastSignaled. It returns the
// PID that it signaled, or lastSignaled if it signaled none. A shared process gets a request to stop the
// proxy instead, on every call.
func signalHolder(path string, sig os.Signal, lastSignaled int) (int, error) {
	s, err := forward.ReadLiveness(path)
	if err != nil || s.PID == 0 {
		return lastSignaled, err
	}

	isShared, err := forward.IsShared(path)
	if err != nil || !isShared && s.PID == lastSignaled {
		return lastSignaled, err
	}
	process, err := os.FindProcess(s.PID)
	if err != nil {
		return lastSignaled, fmt.Errorf("find process %d: %w", s.PID, err)
	}
	// Free the handle, because Wait is never called on it.
	defer func() { _ = process.Release() }()
	// Check the lock again, in case the PID was reused before FindProcess. From here on the handle refers to
	// one process, so a later reuse is harmless.
	if again, err := forward.ReadLiveness(path); err != nil || again.PID != s.PID {
		return lastSignaled, err
	}
	if isShared {
		err = forward.StopShared(process, path)
	} else {
		err = process.Signal(sig)
	}
	if err != nil && !errors.Is(err, os.ErrProcessDone) {
		return lastSignaled, fmt.Errorf("signal process %d: %w", s.PID, err)
	}
	return s.PID, nil
}
