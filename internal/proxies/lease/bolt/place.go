// Package bolt stores the lease journal in a bbolt file.
package bolt

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	berrors "go.etcd.io/bbolt/errors"

	"example.com/fairlead/internal/proxies/lease"
)

const (
	// lockTimeout is how long one attempt waits for the file lock. The context is checked between attempts.
	lockTimeout = 250 * time.Millisecond
	// attemptsBeforeReport is the number of failed attempts after which Lead returns an error saying that the file
	// is locked. Later calls keep waiting without repeating that error.
	attemptsBeforeReport = 8
	// resumeBytes is the free space that Lead requires after a commit has failed on a full disk.
	resumeBytes = 2 << 20
)

// Place implements lease.Place, the store that holds the journal and elects its writer. The store is a file that
// only one process can open at a time, and that process is the writer.
type Place struct {
	path  string
	log   *slog.Logger
	sizes sizes
	// reported is set once Lead has reported that another process has the file open.
	reported atomic.Bool
	// last is the journal that Lead returned most recently.
	last atomic.Pointer[journal]
}

var _ lease.Place = (*Place)(nil)

// New returns a Place for the file at path, which Lead creates and opens. Failed compactions are logged to log.
func New(path string, log *slog.Logger) *Place {
	return &Place{path: path, log: log, sizes: defaultSizes}
}

// Lead implements lease.Place. If another process has the file open, Lead returns an error once, so that the
// caller can log the cause. The next call blocks until the file is free.
func (p *Place) Lead(ctx context.Context) (lease.Journal, error) {
	for attempt := 1; ; attempt++ {
		if err := ctx.Err(); err != nil {
			return nil, fmt.Errorf("wait for lease file %s: %w", p.path, err)
		}
		j, err := p.open()
		if err == nil {
			p.reported.Store(false)
			p.last.Store(j)
			j.start()
			return j, nil
		}
		if !errors.Is(err, berrors.ErrTimeout) {
			return nil, err
		}
		if attempt >= attemptsBeforeReport && p.reported.CompareAndSwap(false, true) {
			return nil, err
		}
	}
}

// Leader implements lease.Place. It returns "", because the holder of the file lock is unknown.
func (p *Place) Leader() string { return "" }

// open opens the journal without starting its compactor. It fails with berrors.ErrTimeout while another process
// has the file open.
func (p *Place) open() (*journal, error) {
	if err := createIfAbsent(p.path); err != nil {
		return nil, err
	}
	if err := inspect(p.path); err != nil {
		return nil, err
	}
	file := openedFile{path: p.path}
	db, err := openFileWith(p.path, file.open)
	if err != nil {
		return nil, explain(p.path, err)
	}
	j := &journal{path: p.path, file: file, db: db, log: p.log, sizes: p.sizes, wake: make(chan struct{}, 1)}
	err = j.loadPosition()
	if err == nil && j.head > j.generation {
		err = j.compaction().discard()
	}
	if err == nil {
		err = checkWritable(db)
	}
	if last := p.last.Load(); err == nil && last != nil && isDiskFull(last.failed()) {
		// The test write may fit where a commit does not. The journal would then fail again after every Lead, and
		// look healthy in between.
		if left, statErr := freeSpace(db); statErr == nil && left < resumeBytes {
			err = errLowDisk
		}
	}
	if err != nil {
		return nil, errors.Join(explain(p.path, err), db.Close())
	}
	return j, nil
}
