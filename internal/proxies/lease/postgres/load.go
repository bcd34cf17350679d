package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"example.com/fairlead/internal/proxies/lease"
)

// loadPage selects the records that follow a given kind and key.
const loadPage = `SELECT kind, key, value FROM state WHERE (kind, key) > ($1, $2) ORDER BY kind, key LIMIT $3`

// pageSize keeps each query well within its timeout. It also frees the connection between pages, so that this
// replica can renew its leadership over the same connection.
const pageSize = 10_000

// Load passes every stored record to the callback. It reads the records in pages, with one query per page. The
// pages are consistent with each other, because only the leader writes, and this replica is the leader.
func (j *Journal) Load(ctx context.Context, each func(lease.Change) error) error {
	kind, key := int16(-1), []byte{} // sorts before every record
	for {
		page, err := j.page(ctx, loadPage, kind, key)
		if err != nil {
			return fmt.Errorf("load leases from %s: %w", databaseLabel, err)
		}
		for _, c := range page {
			if err := each(c); err != nil {
				return err
			}
		}
		if len(page) < pageSize {
			return nil
		}
		last := page[len(page)-1]
		kind, key = int16(last.Kind), []byte(last.Key)
	}
}

func (j *Journal) page(ctx context.Context, query string, kind int16, key []byte) (page []lease.Change, err error) {
	err = j.call(ctx, func(ctx context.Context) error {
		rows, err := j.conn.Query(ctx, query, kind, key, pageSize)
		if err != nil {
			return err
		}
		page, err = pgx.CollectRows(rows, scan)
		return err
	})
	return page, err
}

func scan(row pgx.CollectableRow) (lease.Change, error) {
	var (
		kind int16
		key  []byte
		c    lease.Change
	)
	err := row.Scan(&kind, &key, &c.Value)
	c.Kind, c.Key = lease.Kind(kind), string(key) // #nosec G115 -- stored from a Kind
	return c, err
}
