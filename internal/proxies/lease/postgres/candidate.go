package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// takeRow claims the single row of the leader table and increments its epoch, which numbers the leadership terms.
// The claim succeeds if the row has expired. It also succeeds if the leader has stopped renewing the row: $4 and
// $5 are an epoch and expiry that the candidate saw a while ago (see candidate.frozen), and the row still has
// them. Only one of several concurrent claims succeeds, because PostgreSQL rechecks the WHERE clause after waiting
// for the row's lock.
//
// The first result column is the new epoch, or 0 if the claim failed. The other columns describe the row as it was
// before the statement.
const takeRow = `
WITH taken AS (
	UPDATE leader SET epoch = epoch + 1, holder = $1, url = $2, expires_at = clock_timestamp() + $3
	WHERE expires_at < clock_timestamp() OR (epoch = $4 AND expires_at = $5)
	RETURNING epoch
)
SELECT coalesce((SELECT epoch FROM taken), 0), epoch, expires_at, url, expires_at - clock_timestamp() FROM leader`

// terminateExpired terminates the database sessions of an expired leader. If the leader stalled partway through
// sending a statement, its session can still hold the lock on the leader row, which blocks the election. No
// timeout in PostgreSQL 15 releases that lock.
const terminateExpired = `
SELECT pg_terminate_backend(pid) FROM pg_stat_activity, leader
WHERE application_name = '` + applicationPrefix + `' || holder AND datname = current_database() AND expires_at < clock_timestamp()`

// recreateRow recreates a deleted leader row. The new row blocks elections for one Options.LeaderLease, because
// the previous leader may still be active. Its epoch is the current time in microseconds, which is higher than
// any earlier epoch.
const recreateRow = `
INSERT INTO leader (epoch, holder, url, expires_at)
VALUES (extract(epoch FROM clock_timestamp()) * 1000000, '', '', clock_timestamp() + $1) ON CONFLICT DO NOTHING`

// lockNotAvailable is the SQLSTATE for an exceeded lock_timeout.
const lockNotAvailable = "55P03"

// candidate is a replica that competes for the leader row.
type candidate struct {
	place *Place
	conn  *pgx.Conn
	// last holds the epoch and expiry that this candidate last read from the leader row, and the time at which it
	// first saw those values.
	last struct {
		epoch     int64
		expiresAt time.Time
		since     time.Time
	}
}

// take tries to claim the row. It returns the new epoch, or 0 if another replica leads, and the
// time at which the statement was sent.
func (c *candidate) take(ctx context.Context) (epoch int64, sent time.Time, err error) {
	epoch, sent, err = c.try(ctx)
	var pgErr *pgconn.PgError
	if !errors.As(err, &pgErr) || pgErr.Code != lockNotAvailable {
		return epoch, sent, err
	}
	if err := c.terminateExpired(ctx); err != nil {
		return 0, sent, err
	}
	return c.try(ctx)
}

func (c *candidate) try(ctx context.Context) (taken int64, sent time.Time, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.place.options.LeaderLease)
	defer cancel()
	var (
		epoch     int64
		expiresAt time.Time
		url       string
		remaining time.Duration
	)
	frozenEpoch, frozenAt := c.frozen()
	sent = c.place.options.Clock.Now()
	row := c.conn.QueryRow(ctx, takeRow, c.place.holder, c.place.options.URL, c.place.options.LeaderLease, frozenEpoch, frozenAt)
	err = row.Scan(&taken, &epoch, &expiresAt, &url, &remaining)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return 0, sent, c.recreateRow(ctx)
	case err != nil:
		return 0, sent, fmt.Errorf("claim the leader row: %w", err)
	}
	if taken == 0 {
		now := c.place.options.Clock.Now()
		c.place.setLeader(leader{url: url, until: now.Add(min(remaining, c.place.options.LeaderLease))})
		if epoch != c.last.epoch || !expiresAt.Equal(c.last.expiresAt) {
			c.last.epoch, c.last.expiresAt, c.last.since = epoch, expiresAt, now
		}
	}
	return taken, sent, nil
}

// frozen returns the epoch and expiry of the leader row if the row has not changed for Options.frozenAfter,
// which lets takeRow claim it. Otherwise it returns epoch -1, which matches no row.
func (c *candidate) frozen() (epoch int64, expiresAt time.Time) {
	if c.last.since.IsZero() || c.place.options.Clock.Since(c.last.since) < c.place.options.frozenAfter() {
		return -1, time.Time{}
	}
	return c.last.epoch, c.last.expiresAt
}

func (c *candidate) recreateRow(ctx context.Context) error {
	if _, err := c.conn.Exec(ctx, recreateRow, c.place.options.LeaderLease); err != nil {
		return fmt.Errorf("recreate the deleted leader row: %w", err)
	}
	return nil
}

func (c *candidate) terminateExpired(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.place.options.LeaderLease)
	defer cancel()
	if _, err := c.conn.Exec(ctx, terminateExpired); err != nil {
		return fmt.Errorf("terminate the expired leader's sessions: %w", err)
	}
	return nil
}
