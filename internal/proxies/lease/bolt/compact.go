package bolt

import (
	"bytes"
	"context"
	"errors"

	"go.etcd.io/bbolt"
)

// compact runs one compaction per wake-up until ctx is done. A full disk postpones the compaction. Any other error
// marks the journal as failed, so that every later commit fails.
func (j *journal) compact(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-j.wake:
		}
		c := j.compaction()
		err := c.run(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			j.compacted(c)
		case isDiskFull(err):
			j.log.Warn("the lease file was not compacted; it grows until disk space is freed", "file", j.path, "error", err)
			j.postpone()
		default:
			j.log.Error("the lease file was not compacted", "file", j.path, "error", j.fail(explain(j.path, err)))
			return
		}
	}
}

// compaction returns a compaction, not yet started, that will merge the current snapshot and log.
func (j *journal) compaction() *compaction {
	j.mu.Lock()
	defer j.mu.Unlock()
	return &compaction{
		db: j.db, checkFile: j.checkFile, sizes: j.sizes, generation: j.generation, filter: newLiveFilter(),
		sources: [][]byte{logBucket(j.generation), snapshotBucket(j.generation)},
	}
}

func (j *journal) compacted(c *compaction) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.generation++
	j.snapshotBytes = c.written
}

// postpone schedules the retry of a failed compaction. The retry starts once commits have added another
// sizes.log/8 bytes to the log.
func (j *journal) postpone() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.compactAt = j.headBytes + j.sizes.log/8
}

// compaction merges the snapshot and the log of generation g into the snapshot of generation g+1 (see layout.go).
// Commits continue meanwhile, but go to log g+1, so the two buckets being merged do not change. A compaction uses
// short transactions, because an open read transaction prevents bbolt from reusing the pages that commits free.
type compaction struct {
	db         *bbolt.DB
	checkFile  func() error
	sizes      sizes
	generation uint64
	filter     *liveFilter
	// sources lists the buckets that remain to be read, newest first.
	sources [][]byte
	// before is the last key read from sources[0], or nil. Keys are read in descending order, so the next step
	// resumes with the key that precedes it.
	before []byte
	// written is the total size of the new snapshot's values.
	written int64
}

func (c *compaction) run(ctx context.Context) error {
	err := c.checkFile()
	if err == nil {
		err = c.discard()
	}
	for err == nil && len(c.sources) > 0 {
		if err = errors.Join(ctx.Err(), c.checkFile()); err == nil {
			err = c.step()
		}
	}
	if err == nil {
		err = c.finish()
	}
	if isDiskFull(err) {
		return errors.Join(err, c.discard())
	}
	return err
}

// discard deletes the partial snapshot, which frees its pages for commits.
func (c *compaction) discard() error {
	return c.db.Update(func(tx *bbolt.Tx) error { return discard(tx, snapshotBucket(c.generation+1)) })
}

// step reads the next part of the sources and writes its live records to the new snapshot. A record is live if no
// later change has overwritten or deleted it.
func (c *compaction) step() error {
	pack := pack{limit: c.sizes.value}
	if err := c.db.View(func(tx *bbolt.Tx) error { return c.read(tx, &pack) }); err != nil {
		return err
	}
	values := pack.sealed()
	if len(values) == 0 {
		return nil
	}
	if left, err := freeSpace(c.db); err != nil || left < 2*int64(c.sizes.tx) {
		return errors.Join(errLowDisk, err)
	}
	c.written += int64(pack.size)
	return c.db.Update(func(tx *bbolt.Tx) error {
		for _, value := range values {
			if err := put(tx, snapshotBucket(c.generation+1), value); err != nil {
				return err
			}
		}
		return nil
	})
}

func (c *compaction) read(tx *bbolt.Tx, pack *pack) error {
	read := 0
	for key, value := range newestFirst(tx, c.sources[0], c.before) {
		live, err := c.filter.add(value)
		if err != nil {
			return corrupt(c.sources[0], key, err)
		}
		for _, e := range live {
			pack.add(e)
		}
		read += len(value)
		if pack.size >= c.sizes.tx || read >= 4*c.sizes.tx {
			c.before = bytes.Clone(key)
			return nil
		}
	}
	c.sources, c.before = c.sources[1:], nil
	return nil
}

// finish atomically switches to the new snapshot and deletes the old generation.
func (c *compaction) finish() error {
	return c.db.Update(func(tx *bbolt.Tx) error {
		if err := setGeneration(tx, c.generation+1); err != nil {
			return err
		}
		for _, bucket := range [][]byte{snapshotBucket(c.generation), logBucket(c.generation)} {
			if err := discard(tx, bucket); err != nil {
				return err
			}
		}
		return nil
	})
}

// pack groups entries into bbolt values of about limit bytes each.
type pack struct {
	limit  int
	values [][]byte
	// size is the total size of the values.
	size int
}

func (p *pack) add(e entry) {
	last := len(p.values) - 1
	if last < 0 || len(p.values[last]) >= p.limit {
		p.values = append(p.values, startValue(nil))
		p.size += headerSize
		last++
	}
	before := len(p.values[last])
	p.values[last] = appendChange(p.values[last], e.kind, e.key, e.value)
	p.size += len(p.values[last]) - before
}

func (p *pack) sealed() [][]byte {
	for _, value := range p.values {
		seal(value)
	}
	return p.values
}
