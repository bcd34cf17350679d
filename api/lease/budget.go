package lease

import (
	"math"
	"time"
)

const (
	budgetWindow = time.Minute
	// budgetBuckets is the number of one-second buckets. There is one more than the window has seconds, because
	// the oldest bucket lies only partly within the window.
	budgetBuckets = int(budgetWindow/time.Second) + 1
)

// budget limits the rate of lease grants for one target (a site that is crawled). It counts the grants in a
// sliding window of one minute.
type budget struct {
	// perProxyPerMinute is not journaled. In a budget restored from the journal, it is infinite until SetBudgets
	// is called.
	perProxyPerMinute float64
	// buckets is a ring buffer of grant counts, one per second. `second` is the time of the newest bucket, in
	// seconds on the engine's clock. `total` is the sum of the buckets, and `last` is the time of the latest
	// grant.
	buckets [budgetBuckets]int
	second  int64
	total   int
	last    instant
}

// SetBudgets replaces all budgets. A target that still has a budget retains its usage. Each call resets the feed
// of updates to the gateways (see Engine.Feed), so that they receive a full snapshot. Only a full snapshot lists
// the targets that have budgets.
func (e *Engine) SetBudgets(budgets []Budget) {
	e.mu.Lock()
	defer e.unlock()
	if e.err != nil {
		return
	}
	now := e.fireDueAlarms()
	e.feed.reset()
	listed := map[string]bool{}
	for _, b := range budgets {
		listed[b.Target] = true
		t := e.target(b.Target)
		if t.budget == nil {
			t.budget = &budget{second: int64(now / time.Second), last: never}
		}
		t.budget.perProxyPerMinute = b.PerProxyPerMinute
	}
	for name, t := range e.targets {
		if t.budget != nil && !listed[name] {
			t.budget = nil
			e.stageChange(Change{Kind: kindBudget, Key: name})
			e.dropIfUnused(t)
		}
	}
}

// checkBudget returns a *BudgetError if n more grants would exceed the target's budget. The budget shrinks with
// each proxy in cooldown, so that a ban does not shift load to the other proxies. If no proxy is usable,
// checkBudget returns nil. The request then fails with a NoMatchError, which explains more than a budget of zero.
func (e *Engine) checkBudget(name string, n int, now instant) error {
	t := e.targets[name]
	if t == nil || t.budget == nil || e.usable(t) == 0 {
		return nil
	}
	after := t.budget.delay(n, float64(e.usable(t)), now)
	if after <= 0 {
		return nil
	}
	err := &BudgetError{Target: name, RetryAfter: max(after, time.Second)}
	if limit := t.budget.perProxyPerMinute * float64(e.usable(t)); n > 1 && limit > 0 && float64(n) > limit {
		err.MaxBatch = max(int(limit), 1)
	}
	return err
}

// delay returns the time until n more grants fit the budget, given the number of usable proxies. If the budget
// is too small to ever allow n grants at once, it returns budgetWindow.
func (b *budget) delay(n int, proxies float64, now instant) time.Duration {
	b.advance(now)
	limit := b.perProxyPerMinute * proxies
	switch {
	case float64(b.total+n) <= limit:
		return 0
	case limit >= 1:
		return b.timeToFree(b.total+n-int(limit), now)
	case limit > 0 && n == 1: // the limit is below one grant per minute, so space the grants evenly
		return time.Duration(min(float64(budgetWindow)/limit, -float64(never))) - (now - b.last)
	}
	return budgetWindow
}

// advance drops the buckets that have left the window.
func (b *budget) advance(now instant) {
	second := int64(now / time.Second)
	for ; b.second < second; b.second++ {
		if b.total == 0 {
			b.second = second
			break
		}
		next := &b.buckets[(b.second+1)%int64(budgetBuckets)]
		b.total -= *next
		*next = 0
	}
}

// timeToFree returns the time until n grants have left the window.
func (b *budget) timeToFree(n int, now instant) time.Duration {
	for age := int64(budgetBuckets) - 1; age >= 0; age-- {
		if second := b.second - age; second >= 0 {
			n -= b.buckets[second%int64(budgetBuckets)]
		}
		if n <= 0 {
			return time.Duration(b.second-age+int64(budgetBuckets))*time.Second - now
		}
	}
	return budgetWindow
}

// spend counts a grant against the target's budget and returns the time of the previous grant.
func (e *Engine) spend(name string, now instant) (before instant) {
	t := e.targets[name]
	if t == nil || t.budget == nil {
		return never
	}
	b := t.budget
	b.advance(now)
	b.buckets[b.second%int64(budgetBuckets)]++
	b.total++
	before, b.last = b.last, now
	e.stageChange(b.change(name))
	return before
}

// refund reverts Engine.spend for the lease r, so that its grant no longer counts against the target's budget.
func (e *Engine) refund(r *record, now instant) {
	t := e.targets[r.target]
	if t == nil || t.budget == nil {
		return
	}
	b := t.budget
	b.advance(now)
	second := int64(r.granted / time.Second)
	if bucket := &b.buckets[second%int64(budgetBuckets)]; b.second-second < int64(budgetBuckets) && *bucket > 0 {
		*bucket--
		b.total--
	}
	if b.last == r.granted {
		b.last = r.undo.lastGrant
	}
	e.stageChange(b.change(r.target))
}

func (b *budget) change(name string) Change {
	v := appendNumber(appendNumber(newValue(), b.second), int64(b.last))
	for _, n := range b.buckets {
		v = appendNumber(v, int64(n))
	}
	return Change{Kind: kindBudget, Key: name, Value: v}
}

func readBudget(d *decoder) *budget {
	b := &budget{perProxyPerMinute: math.Inf(1), second: int64(d.counter()), last: d.instant()}
	for i := range b.buckets {
		b.buckets[i] = d.counter()
		b.total += b.buckets[i]
	}
	return b
}
