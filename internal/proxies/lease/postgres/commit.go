package postgres

import (
	"context"
	"fmt"

	"example.com/fairlead/internal/proxies/lease"
)

// commit writes a batch of changes if this replica is the leader. The embedded statement renewRow, which uses $1
// to $3, returns a row only for the leader. On any other replica, `mine` is empty and nothing is written. $4 to $6
// are the arrays of kinds, keys and values; a null value deletes the record.
//
// Deletions look up each key separately instead of using a join. Query plans are cached, and a join that was
// planned while the table was small may keep scanning the whole table after it has grown.
const commit = `
WITH mine AS (` + renewRow + `), changes AS (
	SELECT kind, key, value FROM unnest($4::smallint[], $5::bytea[], $6::bytea[]) AS c(kind, key, value)
), gone AS (
	DELETE FROM state WHERE ctid = ANY(ARRAY(
		SELECT (SELECT s.ctid FROM state s WHERE s.kind = c.kind AND s.key = c.key) FROM mine, changes c WHERE c.value IS NULL))
), kept AS (
	INSERT INTO state SELECT c.kind, c.key, c.value FROM mine, changes c WHERE c.value IS NOT NULL
	ON CONFLICT (kind, key) DO UPDATE SET value = excluded.value
)
SELECT epoch FROM mine`

// Commit writes changes atomically, provided that this replica is the leader.
func (j *Journal) Commit(ctx context.Context, changes []lease.Change) error {
	kinds, keys, values := columns(changes)
	if err := j.execFenced(ctx, commit, kinds, keys, values); err != nil {
		return fmt.Errorf("write %d changes to %s: %w", len(changes), databaseLabel, err)
	}
	return nil
}

// columns splits the changes into the three arrays that the commit statement takes. It includes only the last
// change of each record, because a statement can modify a row only once.
func columns(changes []lease.Change) (kinds []int16, keys, values [][]byte) {
	type recordKey struct {
		kind lease.Kind
		key  string
	}
	at := make(map[recordKey]int, len(changes))
	kinds, keys, values = make([]int16, 0, len(changes)), make([][]byte, 0, len(changes)), make([][]byte, 0, len(changes))
	for _, c := range changes {
		id := recordKey{c.Kind, c.Key}
		if i, found := at[id]; found {
			values[i] = c.Value
			continue
		}
		at[id] = len(kinds)
		kinds, keys, values = append(kinds, int16(c.Kind)), append(keys, []byte(c.Key)), append(values, c.Value)
	}
	return kinds, keys, values
}
