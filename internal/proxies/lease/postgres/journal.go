package postgres

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

// Errors after which a Journal accepts no more writes.
var (
	// ErrDeposed means that another replica is, or may be, the leader.
	ErrDeposed = errors.New("this replica is no longer the leader")
	// ErrClosed means that the Journal was closed.
	ErrClosed = errors.New("the journal is closed")
)

const (
	ownRow = ` epoch = $1 AND holder = $2`
	// renewRow extends the leader lease. The statement that commits changes embeds renewRow as a subquery. The
	// leader row then stays locked until the changes are committed, so no other replica can take over in between.
	renewRow   = `UPDATE leader SET expires_at = clock_timestamp() + $3 WHERE` + ownRow + ` AND expires_at > clock_timestamp() RETURNING epoch`
	releaseRow = `UPDATE leader SET expires_at = 'epoch' WHERE` + ownRow
)

// Journal is the leader's journal. It renews the leader lease in the background.
type Journal struct {
	place *Place
	epoch int64
	stop  context.CancelFunc
	renew sync.WaitGroup

	session sync.Mutex // serializes the use of conn
	conn    *pgx.Conn

	mu      sync.Mutex
	sent    time.Time // when the last successful renewal was sent
	failure error     // once set, fails every statement
}

func newJournal(p *Place, conn *pgx.Conn, epoch int64, sent time.Time) *Journal {
	ctx, cancel := context.WithCancel(context.Background())
	j := &Journal{place: p, epoch: epoch, stop: cancel, conn: conn, sent: sent}
	j.renew.Go(func() { j.keepRenewing(ctx) })
	return j
}

// Held returns an error if the leader lease may have expired, or if the journal has failed or is closed.
func (j *Journal) Held() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.failure != nil {
		return j.failure
	}
	if silent := j.place.options.Clock.Since(j.sent); silent >= j.place.options.LeaderLease-j.place.options.drift() {
		return fmt.Errorf("%w: no response from PostgreSQL for %s", ErrDeposed, silent.Round(time.Millisecond))
	}
	return nil
}

// Close releases the leader lease, so that another replica can take over immediately.
func (j *Journal) Close() error {
	j.stop()
	j.renew.Wait()
	j.session.Lock()
	defer j.session.Unlock()
	j.mu.Lock()
	prior := j.failure
	j.failure = ErrClosed
	j.mu.Unlock()
	if errors.Is(prior, ErrClosed) {
		return nil
	}
	defer func() { disconnect(j.conn) }()
	if errors.Is(prior, ErrDeposed) {
		return nil
	}
	if err := j.releaseRow(); err != nil {
		return fmt.Errorf("release the leader lease: %w", err)
	}
	return nil
}

func (j *Journal) releaseRow() error {
	ctx, cancel := context.WithTimeout(context.Background(), j.place.options.LeaderLease/2)
	defer cancel()
	if j.conn.IsClosed() {
		conn, err := j.place.connect(ctx)
		if err != nil {
			return err
		}
		j.conn = conn
	}
	_, err := j.conn.Exec(ctx, releaseRow, j.epoch, j.place.holder)
	return err
}

// keepRenewing renews the leader lease periodically. Every commit also renews the lease, so keepRenewing sends a
// renewal only after a whole interval without a commit.
func (j *Journal) keepRenewing(ctx context.Context) {
	for {
		j.mu.Lock()
		wait := j.place.options.renewEvery() - j.place.options.Clock.Since(j.sent)
		j.mu.Unlock()
		if wait <= 0 {
			if err := j.execFenced(ctx, renewRow); err != nil {
				return
			}
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-j.place.options.Clock.After(wait):
		}
	}
}

// execFenced runs a statement that includes renewRow. It supplies the parameters $1 to $3, and any further
// arguments become $4 onwards. If this replica has lost the leader row, the statement returns no row and
// execFenced returns ErrDeposed. Any error fails the journal permanently.
func (j *Journal) execFenced(ctx context.Context, statement string, more ...any) error {
	var sent time.Time
	err := j.call(ctx, func(ctx context.Context) error {
		sent = j.place.options.Clock.Now()
		var epoch int64
		err := j.conn.QueryRow(ctx, statement, append([]any{j.epoch, j.place.holder, j.place.options.LeaderLease}, more...)...).Scan(&epoch)
		if errors.Is(err, pgx.ErrNoRows) {
			return ErrDeposed
		}
		return err
	})
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case err == nil:
		j.sent = sent
	case j.failure == nil:
		// The statement may have been committed despite the error, so stop writing. The next leader loads the
		// actual state from the database.
		j.failure = err
	}
	return err
}

// call runs f with exclusive use of the connection and a timeout, unless the journal has failed or is closed.
func (j *Journal) call(ctx context.Context, f func(context.Context) error) error {
	j.session.Lock()
	defer j.session.Unlock()
	j.mu.Lock()
	prior := j.failure
	j.mu.Unlock()
	if prior != nil {
		return prior
	}
	ctx, cancel := context.WithTimeout(ctx, j.place.options.LeaderLease)
	defer cancel()
	return f(ctx)
}
