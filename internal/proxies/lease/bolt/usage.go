package bolt

import (
	"bytes"
	"context"
	"errors"

	"go.etcd.io/bbolt"

	"example.com/fairlead/internal/proxies/lease"
)

// usageBucket holds one value for each usage record. The values have checksums like those of the log, because every
// version verifies all buckets when it opens the file.
var usageBucket = []byte("usage")

// LoadUsage implements lease.UsageJournal.
func (j *journal) LoadUsage(_ context.Context, each func(lease.Change) error) error {
	if err := errors.Join(j.usable(), j.checkFile()); err != nil {
		return err
	}
	return explain(j.path, j.db.View(func(tx *bbolt.Tx) error {
		for key, value := range newestFirst(tx, usageBucket, nil) {
			body, err := unseal(value)
			if err != nil {
				return corrupt(usageBucket, key, err)
			}
			if err := each(lease.Change{Key: string(key), Value: bytes.Clone(body)}); err != nil {
				return err
			}
		}
		return nil
	}))
}

// CommitUsage implements lease.UsageJournal.
func (j *journal) CommitUsage(_ context.Context, changes []lease.Change) error {
	if err := errors.Join(j.usable(), j.checkFile()); err != nil {
		return err
	}
	err := j.db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(usageBucket)
		if err != nil {
			return err
		}
		for _, c := range changes {
			if c.Value == nil {
				err = b.Delete([]byte(c.Key))
			} else {
				err = b.Put([]byte(c.Key), seal(append(startValue(nil), c.Value...)))
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return j.fail(explain(j.path, err))
	}
	return j.checkFile()
}
