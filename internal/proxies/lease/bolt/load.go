package bolt

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"slices"

	"go.etcd.io/bbolt"

	"example.com/fairlead/internal/proxies/lease"
)

// Load implements lease.Journal. The callback must not call Commit.
func (j *journal) Load(ctx context.Context, each func(lease.Change) error) error {
	return j.db.View(func(tx *bbolt.Tx) error {
		g, err := generation(tx)
		if err != nil {
			return explain(j.path, err)
		}
		liveFilter := newLiveFilter()
		for _, bucket := range [][]byte{logBucket(g + 1), logBucket(g), snapshotBucket(g)} {
			for key, value := range newestFirst(tx, bucket, nil) {
				if err := ctx.Err(); err != nil {
					return fmt.Errorf("load lease file %s: %w", j.path, err)
				}
				live, err := liveFilter.add(value)
				if err != nil {
					return explain(j.path, corrupt(bucket, key, err))
				}
				for _, e := range live {
					if err := each(lease.Change{Kind: e.kind, Key: string(e.key), Value: bytes.Clone(e.value)}); err != nil {
						return err
					}
				}
			}
		}
		return nil
	})
}

// liveFilter drops records that were later overwritten or deleted. It treats the first record that it sees for a
// key as the current one, so the caller must add bbolt values newest first. Each value holds several records.
type liveFilter struct {
	seen          map[string]struct{}
	entries, live []entry
	name          []byte
}

func newLiveFilter() *liveFilter { return &liveFilter{seen: map[string]struct{}{}} }

// add returns the live records in value. The result is valid until the next call.
func (f *liveFilter) add(value []byte) ([]entry, error) {
	body, err := unseal(value)
	if err != nil {
		return nil, err
	}
	if f.entries, err = appendEntries(f.entries[:0], body); err != nil {
		return nil, err
	}
	f.live = f.live[:0]
	for _, e := range slices.Backward(f.entries) {
		if f.first(e) && e.value != nil {
			f.live = append(f.live, e)
		}
	}
	return f.live, nil
}

func (f *liveFilter) first(e entry) bool {
	f.name = append(append(f.name[:0], byte(e.kind)), e.key...)
	if _, ok := f.seen[string(f.name)]; ok {
		return false
	}
	f.seen[string(f.name)] = struct{}{}
	return true
}

// newestFirst iterates over the bucket in descending key order. If `before` is not nil, it yields only the keys
// that sort before that key. A missing bucket is treated as empty.
func newestFirst(tx *bbolt.Tx, bucket, before []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		b := tx.Bucket(bucket)
		if b == nil {
			return
		}
		cursor := b.Cursor()
		key, value := cursor.Last()
		if before != nil {
			cursor.Seek(before)
			key, value = cursor.Prev()
		}
		for key != nil && yield(key, value) {
			key, value = cursor.Prev()
		}
	}
}

// bytesOf returns the total size of a bucket's values.
func bytesOf(tx *bbolt.Tx, bucket []byte) int64 {
	var sum int64
	for _, value := range newestFirst(tx, bucket, nil) {
		sum += int64(len(value))
	}
	return sum
}
