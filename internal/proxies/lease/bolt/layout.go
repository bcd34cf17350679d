package bolt

import (
	"encoding/binary"
	"fmt"

	"go.etcd.io/bbolt"
)

// The file stores the state as a snapshot bucket plus a log bucket, which holds the commits since that snapshot.
// Their names end in the current generation g, a number that the metadata bucket records.
//
// A compaction merges snapshot g and log g into snapshot g+1, and then increments the generation. Meanwhile, new
// commits go to log g+1. So to read the state, apply snapshot g, then log g, then log g+1 if it exists. Ignore
// snapshot g+1, which may be incomplete.
var (
	metaBucket    = []byte("meta")
	formatKey     = []byte("format")
	generationKey = []byte("generation")
	testWriteKey  = []byte("ballast")
)

const format = "fairlead-leases/1"

// sizes holds the compaction thresholds, in bytes.
type sizes struct {
	// log is the minimum size of a log before it is compacted.
	log int64
	// value is the approximate size of each bbolt value in a snapshot. A compaction packs records into one bbolt
	// value until it reaches this size, and then starts another.
	value int
	// tx is how much one compaction transaction writes. Commits block meanwhile.
	tx int
}

var defaultSizes = sizes{log: 8 << 20, value: 32 << 10, tx: 1 << 20}

func logBucket(generation uint64) []byte { return fmt.Appendf(nil, "log-%d", generation) }

func snapshotBucket(generation uint64) []byte { return fmt.Appendf(nil, "snapshot-%d", generation) }

// sequenceKey encodes n so that keys sort numerically.
func sequenceKey(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

// initialize writes the metadata of a new file.
func initialize(tx *bbolt.Tx) error {
	meta, err := tx.CreateBucket(metaBucket)
	if err != nil {
		return err
	}
	if err := meta.Put(formatKey, []byte(format)); err != nil {
		return err
	}
	return setGeneration(tx, 1)
}

// generation checks the file's format and returns its current generation.
func generation(tx *bbolt.Tx) (uint64, error) {
	meta := tx.Bucket(metaBucket)
	if meta == nil || string(meta.Get(formatKey)) != format {
		return 0, errFormat
	}
	value := meta.Get(generationKey)
	if len(value) != 8 {
		return 0, fmt.Errorf("%w: value %s/%s: %w", errCorrupt, metaBucket, generationKey, errTruncated)
	}
	return binary.BigEndian.Uint64(value), nil
}

func setGeneration(tx *bbolt.Tx, generation uint64) error {
	return tx.Bucket(metaBucket).Put(generationKey, sequenceKey(generation))
}

// put appends value to the bucket, creating the bucket if necessary.
func put(tx *bbolt.Tx, bucket, value []byte) error {
	b := tx.Bucket(bucket)
	if b == nil {
		var err error
		if b, err = tx.CreateBucket(bucket); err != nil {
			return err
		}
	}
	b.FillPercent = 1 // keys are append-only, so pages need no spare space
	n, err := b.NextSequence()
	if err != nil {
		return err
	}
	return b.Put(sequenceKey(n), value)
}

// discard deletes the bucket if it exists.
func discard(tx *bbolt.Tx, bucket []byte) error {
	if tx.Bucket(bucket) == nil {
		return nil
	}
	return tx.DeleteBucket(bucket)
}
