package app

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// openCache creates and locks the cache directory for charts and git repositories. The lock keeps other processes
// out, because they could evict files that this process is reading.
func (r *runner) openCache() (dir string, err error) {
	if dir = r.addons.cacheDir; dir == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			return "", fmt.Errorf("find the user's cache directory (override with --%s): %w", FlagCacheDir, err)
		}
		dir = filepath.Join(user, "fairlead")
	}
	lock, err := lockCache(dir)
	if err != nil {
		return "", fmt.Errorf("open cache directory %s (--%s): %w", dir, FlagCacheDir, err)
	}
	err = r.mgr.Add(anyReplica(func(ctx context.Context) error {
		<-ctx.Done()
		return lock.Close()
	}))
	if err != nil {
		return "", errors.Join(fmt.Errorf("hold the lock on %s: %w", dir, err), lock.Close())
	}
	return dir, nil
}

// errCacheInUse means that another process holds the lock on the cache directory.
var errCacheInUse = errors.New("another process is using it; each process needs its own")

// lockCache creates dir and locks it until the returned file is closed. The kernel releases the lock when the
// process exits, even after a crash.
func lockCache(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600) // #nosec G304 -- in the directory that was given
	if err != nil {
		return nil, err
	}
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) // #nosec G115 -- a descriptor is small
	if errors.Is(err, unix.EWOULDBLOCK) {
		err = errCacheInUse
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
