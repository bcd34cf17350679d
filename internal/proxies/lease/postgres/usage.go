package postgres

import (
	"context"
	"fmt"
	"slices"

	"example.com/fairlead/internal/proxies/lease"
)

// usageKind is the kind of the usage records in the table `state`. It sorts before the first record that Load reads,
// in this version and in older ones. A table of their own would require the CREATE privilege for an upgrade.
const usageKind int16 = -2

// loadUsagePage is loadPage for a single kind.
const loadUsagePage = `SELECT kind, key, value FROM state WHERE kind = $1 AND key > $2 ORDER BY key LIMIT $3`

// LoadUsage implements lease.UsageJournal.
func (j *Journal) LoadUsage(ctx context.Context, each func(lease.Change) error) error {
	for key := []byte{}; ; {
		page, err := j.page(ctx, loadUsagePage, usageKind, key)
		if err != nil {
			return fmt.Errorf("load usage from %s: %w", databaseLabel, err)
		}
		for _, c := range page {
			if err := each(c); err != nil {
				return err
			}
		}
		if len(page) < pageSize {
			return nil
		}
		key = []byte(page[len(page)-1].Key)
	}
}

// CommitUsage implements lease.UsageJournal.
func (j *Journal) CommitUsage(ctx context.Context, changes []lease.Change) error {
	_, keys, values := columns(changes)
	if err := j.execFenced(ctx, commit, slices.Repeat([]int16{usageKind}, len(keys)), keys, values); err != nil {
		return fmt.Errorf("write %d usage records to %s: %w", len(changes), databaseLabel, err)
	}
	return nil
}
