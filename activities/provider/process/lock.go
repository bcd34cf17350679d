package process

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/process/forward"
)

const (
	lockFile = ".lock"
	// lockPoll is the retry interval for a contended lock.
	lockPoll = 5 * time.Millisecond
)

// lockName serializes the operations on one instance, across processes. All instances share one lock file, and a
// hash of the name selects the byte to lock, so no per-instance file is left behind. The kernel releases the lock
// when its holder exits.
func (p *Provider) lockName(ctx context.Context, name string) (unlock func(), err error) {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name))                  // Writing to a hash cannot fail.
	return p.lockByte(ctx, 1+int64(h.Sum64()>>2)) // #nosec G115 -- the shifted hash has 62 bits, so it fits an int64
}

// lockAddresses serializes address allocation.
func (p *Provider) lockAddresses(ctx context.Context) (unlock func(), err error) {
	return p.lockByte(ctx, 0)
}

func (p *Provider) lockByte(ctx context.Context, at int64) (unlock func(), err error) {
	f, err := os.OpenFile(filepath.Join(p.stateDir, lockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, diskError("open the lock of the state directory", err)
	}
	if err := waitLock(ctx, f, at); err != nil {
		return nil, errors.Join(fmt.Errorf("lock the state directory %s: %w", p.stateDir, err), f.Close())
	}
	return func() { _ = f.Close() }, nil // Close releases the lock even if it fails.
}

func waitLock(ctx context.Context, f *os.File, at int64) error {
	tick := time.NewTicker(lockPoll)
	defer tick.Stop()
	for {
		if err := provider.Overdue(ctx); err != nil { // After the deadline, do not take even a free lock.
			return fmt.Errorf("timed out waiting for the lock: %w: %w", err, provider.ErrTransient)
		}
		err := forward.TryLock(f, at)
		if !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.EACCES) {
			return err
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
}
