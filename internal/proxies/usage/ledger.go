package usage

import (
	"context"
	"sync"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/lease"
)

const (
	// retainedDays is how many days before today are stored.
	retainedDays = 90
	// maxBatches is how many batch IDs are remembered to recognize a retry.
	maxBatches = 20_000
)

// Key identifies a total within a day. The fields are those of client.UsageRow.
type Key struct{ Pool, Client, Site string }

// Entry is usage to add.
type Entry struct {
	Key
	client.UsageCounts
}

// Instance is a managed instance that exists now, and did not exist before Since.
type Instance struct {
	Pool  string
	Since time.Time
	// BillingPeriod is set if each started period is billed in full. ID then tells the instance from its replacement.
	BillingPeriod time.Duration
	ID            string
}

// rounding returns by how many seconds the billed time exceeds the time between two ages of the instance.
func (i Instance) rounding(fromAge, toAge int64) int64 {
	period := int64(i.BillingPeriod / time.Second)
	if period == 0 {
		return 0
	}
	started := func(age int64) int64 { return (age + period - 1) / period }
	return (started(toAge)-started(fromAge))*period - (toAge - fromAge)
}

// Ledger is safe for concurrent use. A method that changes it returns nil only once the change is durable.
type Ledger struct {
	journal lease.UsageJournal
	// saving keeps the writes in order. It is separate from mu, so that limits can be checked during a write.
	saving sync.Mutex

	mu      sync.Mutex
	days    map[date]*day
	batches recent.Map[string, struct{}]
	// countedUntil is the Unix time up to which instance time has been counted.
	countedUntil int64
	// started holds the Unix time at which each instance appeared, by ID. It is nil before the first count.
	started map[string]int64
	// unsaved holds the records to write by key. A nil value deletes the record.
	unsaved map[string][]byte
}

// Open loads the totals from j. If j is nil, the totals are held only in memory.
func Open(ctx context.Context, j lease.UsageJournal, now time.Time) (*Ledger, error) {
	l := &Ledger{journal: j, days: map[date]*day{}, unsaved: map[string][]byte{}, countedUntil: now.Unix()}
	l.batches.Limit = maxBatches
	if j == nil {
		return l, nil
	}
	// Canceling a query would close the connection that the leases use too. The journal has its own timeouts.
	return l, j.LoadUsage(context.WithoutCancel(ctx), l.load)
}

// Add counts entries for the day of `now`, unless a batch with this ID was added recently.
func (l *Ledger) Add(ctx context.Context, id string, entries []Entry, now time.Time) error {
	return l.update(ctx, func() {
		if _, seen := l.batches.Get(id); seen {
			return
		}
		l.batches.Set(id, struct{}{})
		d := l.day(dateOf(now))
		for _, e := range entries {
			d.add(e.Key, e.UsageCounts)
		}
		d.trim()
	})
}

// CountInstances adds the time since the previous call for each instance. That call may have been another
// leader's, because instances run while the API is down.
func (l *Ledger) CountInstances(ctx context.Context, instances []Instance, now time.Time) error {
	return l.update(ctx, func() {
		until, started := now.Unix(), map[string]int64{}
		for _, i := range instances {
			from := max(l.countedUntil, i.Since.Unix(), until-retainedDays*secondsPerDay)
			start, known := l.started[i.ID]
			switch {
			case l.started == nil: // a new leader knows only the age of the instance's Proxy
				start = i.Since.Unix()
			case !known:
				start = from
			}
			started[i.ID] = start
			for from < until {
				on := date(from / secondsPerDay)
				to := min(until, (on + 1).start().Unix())
				l.day(on).add(Key{Pool: i.Pool}, client.UsageCounts{InstanceSeconds: to - from, RoundingSeconds: i.rounding(from-start, to-start)})
				from = to
			}
		}
		l.countedUntil, l.started = max(l.countedUntil, until), started
		l.unsaved[countedUntilKey] = encodeNumbers(l.countedUntil)
	})
}

// Expire deletes one day that is past retention, if there is any. More could exceed the timeout of a write.
func (l *Ledger) Expire(ctx context.Context, now time.Time) error {
	return l.update(ctx, func() {
		for on, d := range l.days {
			if on < dateOf(now)-retainedDays {
				for key := range d.rows {
					d.remove(key)
				}
				for pool := range d.prices {
					l.unsaved[d.priceKey(pool)] = nil
				}
				delete(l.days, on)
				return
			}
		}
	})
}

// Bytes returns the bytes of a pool, or of a client if pool is "", from the day of `from` until before that of
// `until`.
func (l *Ledger) Bytes(pool, clientName string, from, until time.Time) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	var sum int64
	for on := dateOf(from); on < dateOf(until); on++ {
		if d := l.days[on]; d != nil {
			sum = plus(sum, d.bytes[Key{Pool: pool, Client: clientName}])
		}
	}
	return sum
}

// update applies a change, and writes it together with any that earlier calls failed to write.
func (l *Ledger) update(ctx context.Context, change func()) error {
	l.saving.Lock()
	defer l.saving.Unlock()
	l.mu.Lock()
	change()
	l.mu.Unlock()
	if l.journal != nil && len(l.unsaved) > 0 {
		if err := l.journal.CommitUsage(context.WithoutCancel(ctx), l.changes()); err != nil {
			return err
		}
	}
	clear(l.unsaved)
	return nil
}

func (l *Ledger) day(on date) *day {
	if l.days[on] == nil {
		l.days[on] = &day{prefix: on.String(), unsaved: l.unsaved, rows: map[Key]*row{}, prices: map[string]*Price{}, bytes: map[Key]int64{}}
	}
	return l.days[on]
}
