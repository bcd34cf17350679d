// Package postgres stores the lease journal in PostgreSQL and elects the API replica that writes
// it. It works through PgBouncer in session mode.
package postgres

import (
	"context"
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"k8s.io/utils/clock"

	"example.com/fairlead/internal/proxies/lease"
)

const (
	// pollEvery is how often a candidate (a replica that is waiting to become the leader) polls the row that
	// records the leader.
	pollEvery = 500 * time.Millisecond
	// pollJitter keeps candidates from polling in lockstep.
	pollJitter = 0.2
)

const (
	defaultSchema = "fairlead_leases"
	// DefaultLeaderLease is the default of Options.LeaderLease.
	DefaultLeaderLease = 2 * time.Second
)

// Options configures a Place. DSN and URL are required.
type Options struct {
	// DSN is the connection string, with its password; see pgx.ParseConfig.
	DSN string
	// DSNFile, if set, holds later versions of DSN. It is read for each new connection.
	DSNFile string
	// URL is where the other replicas reach this one while it is the leader.
	URL string
	// Clock times the leader lease. Only its monotonic reading is used.
	Clock clock.Clock
	// Jitter returns a value in [0,1) that randomizes the poll interval.
	Jitter func() float64
	// LeaderLease is how long other replicas wait for a silent leader. It is also the timeout
	// of each statement. All replicas should use the same value.
	LeaderLease time.Duration

	// schema is the PostgreSQL schema of the tables.
	schema string
}

// renewEvery is the interval at which an idle leader renews its row.
func (o Options) renewEvery() time.Duration { return o.LeaderLease / 4 }

// keepAlive is the TCP keepalive interval. Detecting a dead peer takes a few intervals, which add up to roughly
// LeaderLease.
func (o Options) keepAlive() time.Duration { return max(o.LeaderLease/2, time.Second) }

// drift is the margin by which a leader steps down early, in case its clock runs slower than the
// database's.
func (o Options) drift() time.Duration { return o.LeaderLease / 20 }

// frozenAfter is how long a candidate waits, by its own clock, before it claims a leader row that has stopped
// changing. The candidate claims the row even if it has not expired, because expiry depends on the database's
// clock. If that clock is set back, a dead leader's row may not expire for a long time.
func (o Options) frozenAfter() time.Duration { return 2 * o.LeaderLease }

// Place implements lease.Place: it stores the journal in PostgreSQL and elects the leader, which is the only
// replica that writes the journal.
type Place struct {
	// config is the configuration of the last successful connection, or else the initial one.
	config  atomic.Pointer[pgx.ConnConfig]
	options Options
	// holder identifies this process in the leader row. It is random.
	holder string

	mu     sync.Mutex
	leader leader
}

// leader is the last observed leader and the expiry of its lease.
type leader struct {
	url   string
	until time.Time
}

// New validates the options. It does not connect.
func New(o Options) (*Place, error) {
	if o.schema == "" {
		o.schema = defaultSchema
	}
	if o.LeaderLease == 0 {
		o.LeaderLease = DefaultLeaderLease
	}
	if o.Clock == nil {
		o.Clock = clock.RealClock{}
	}
	if o.Jitter == nil {
		o.Jitter = mathrand.Float64 // #nosec G404 -- jitter needs no secure source
	}
	p := &Place{options: o, holder: rand.Text()}
	config, err := parse(o, p.holder)
	p.config.Store(config)
	return p, err
}

// Leader returns the URL of the leader that Lead last saw, or "" if that leader's lease has expired or the URL
// is this replica's own.
func (p *Place) Leader() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	// After a restart, the row may still hold this replica's own URL.
	if p.leader.url == p.options.URL || !p.options.Clock.Now().Before(p.leader.until) {
		return ""
	}
	return p.leader.url
}

func (p *Place) setLeader(l leader) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.leader = l
}

// Lead blocks until this replica wins the election, and returns the journal.
func (p *Place) Lead(ctx context.Context) (lease.Journal, error) {
	conn, err := p.connect(ctx)
	if err != nil {
		return nil, err
	}
	j, err := p.lead(ctx, conn)
	if err != nil {
		disconnect(conn)
		return nil, fmt.Errorf("run the leader election in %s: %w", databaseLabel, err)
	}
	return j, nil
}

func (p *Place) lead(ctx context.Context, conn *pgx.Conn) (*Journal, error) {
	if err := p.ensureTables(ctx, conn); err != nil {
		return nil, err
	}
	c := candidate{place: p, conn: conn}
	for {
		epoch, sent, err := c.take(ctx)
		if err != nil {
			return nil, err
		}
		if epoch > 0 {
			p.setLeader(leader{})
			return newJournal(p, conn, epoch, sent), nil
		}
		pause := time.Duration(float64(pollEvery) * (1 - pollJitter + 2*pollJitter*p.options.Jitter()))
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-p.options.Clock.After(pause):
		}
	}
}
