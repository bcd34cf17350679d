package watch

import (
	"maps"
	"sync"
	"time"
)

const (
	// freeRepairs is the number of consecutive repairs of an object that are not delayed.
	freeRepairs = 5
	// resetAfter is the quiet period after which an object's repair count is reset. The period starts when the
	// object's current delay ends.
	resetAfter = 30 * time.Second

	firstDelay = 10 * time.Second
	maxDelay   = 5 * time.Minute
)

// Backoff slows down the repairs (drift corrections) of objects that another controller keeps changing. The zero
// value is ready for concurrent use.
type Backoff struct {
	mu      sync.Mutex
	objects map[string]streak
}

type streak struct {
	repairs int
	next    time.Time
}

// Repaired records a repair and returns how long the next one has to wait.
func (b *Backoff) Repaired(object string, now time.Time) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.objects == nil {
		b.objects = map[string]streak{}
	}
	maps.DeleteFunc(b.objects, func(_ string, s streak) bool { return now.Sub(s.next) > resetAfter })
	repairs := b.objects[object].repairs + 1
	var delay time.Duration
	if repairs >= freeRepairs {
		delay = min(firstDelay<<min(repairs-freeRepairs, 10), maxDelay)
	}
	b.objects[object] = streak{repairs, now.Add(delay)}
	return delay
}

// Wait returns the time left until object may be repaired again.
func (b *Backoff) Wait(object string, now time.Time) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return max(b.objects[object].next.Sub(now), 0)
}
