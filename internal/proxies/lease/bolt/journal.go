package bolt

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"

	"go.etcd.io/bbolt"

	"example.com/fairlead/internal/proxies/lease"
)

// journal implements lease.Journal on an open, locked file.
type journal struct {
	path  string
	db    *bbolt.DB
	log   *slog.Logger
	sizes sizes
	// buf is reused to encode each commit.
	buf []byte

	// wake starts a compaction.
	wake      chan struct{}
	stop      context.CancelFunc
	compactor sync.WaitGroup

	mu sync.Mutex
	// generation is the number of the current snapshot and its log. Each compaction increments it (see layout.go).
	// head is the number of the log that commits go to: generation+1 during a compaction, otherwise generation.
	generation, head uint64
	// headBytes and snapshotBytes are the total value sizes of the head log and the snapshot.
	headBytes, snapshotBytes int64
	// compactAt delays the retry of a failed compaction: the retry starts when headBytes reaches this value.
	compactAt int64
	// failure, once set, fails every commit.
	failure error
	closed  bool
	file    openedFile
}

var _ lease.Journal = (*journal)(nil)

// loadPosition sets generation, head, headBytes and snapshotBytes from the file.
func (j *journal) loadPosition() error {
	return j.db.View(func(tx *bbolt.Tx) error {
		var err error
		if j.generation, err = generation(tx); err != nil {
			return err
		}
		j.head = j.generation
		if tx.Bucket(logBucket(j.head+1)) != nil {
			j.head++
		}
		j.headBytes = bytesOf(tx, logBucket(j.head))
		j.snapshotBytes = bytesOf(tx, snapshotBucket(j.generation))
		return nil
	})
}

// start starts the background compactor.
func (j *journal) start() {
	ctx, stop := context.WithCancel(context.Background())
	j.stop = stop
	j.compactor.Go(func() { j.compact(ctx) })
}

// Commit implements lease.Journal.
func (j *journal) Commit(ctx context.Context, changes []lease.Change) error {
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("commit to lease file %s: %w", j.path, err)
	}
	if len(changes) == 0 {
		return j.usable()
	}
	group := startValue(j.buf)
	for _, c := range changes {
		group = appendChange(group, c.Kind, c.Key, c.Value)
	}
	j.buf = seal(group)

	bucket, err := j.headLog()
	if err != nil {
		return err
	}
	if err := j.db.Update(func(tx *bbolt.Tx) error { return put(tx, bucket, group) }); err != nil {
		return j.fail(explain(j.path, err))
	}
	j.committed(int64(len(group)))
	return j.checkFile()
}

// Held implements lease.Journal. The file lock excludes other writers until Close, but only while the file
// remains at its path.
func (j *journal) Held() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return fmt.Errorf("lease file %s is closed", j.path)
	}
	return j.file.checkThrottled()
}

// Close implements lease.Journal.
func (j *journal) Close() error {
	j.mu.Lock()
	closed := j.closed
	j.closed = true
	j.mu.Unlock()
	if closed {
		return nil
	}
	if j.stop != nil {
		j.stop()
	}
	j.compactor.Wait()
	if err := j.db.Close(); err != nil {
		return fmt.Errorf("close lease file %s: %w", j.path, err)
	}
	return nil
}

func (j *journal) usable() error {
	if err := j.Held(); err != nil {
		return err
	}
	return j.failed()
}

func (j *journal) failed() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.failure
}

// fail records err and makes every later Commit fail: after a failed write, a later success does not prove that
// the data is on disk.
func (j *journal) fail(err error) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.failure = errors.Join(j.failure, err)
	return err
}

// headLog returns the log bucket for the next commit. When the current log is large enough to compact, headLog
// switches to the log of the next generation. The compaction starts only once the first commit to the new log
// is on disk; see journal.committed.
func (j *journal) headLog() ([]byte, error) {
	if err := errors.Join(j.usable(), j.checkFile()); err != nil {
		return nil, err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.head == j.generation && j.headBytes > max(j.sizes.log, 2*j.snapshotBytes) {
		j.head++
		j.headBytes, j.compactAt = 0, 0
	}
	return logBucket(j.head), nil
}

// checkFile fails once the file was moved, replaced or truncated. A commit written since then must not be
// acknowledged, because another process may be granting leases from a new file at the path.
func (j *journal) checkFile() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.file.check()
}

// committed accounts for a commit and wakes the compactor if a compaction is due.
func (j *journal) committed(size int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.headBytes += size
	if j.head > j.generation && j.headBytes >= j.compactAt {
		j.compactAt = math.MaxInt64 // no further wake-up unless this compaction fails
		j.wake <- struct{}{}
	}
}
