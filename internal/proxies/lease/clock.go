package lease

import (
	"container/heap"
	"encoding/binary"
	"fmt"
	"math"
	"time"
)

// instant is a point in engine time: the total time for which engines have served from this journal. It stands
// still during downtime and is unaffected by wall-clock jumps.
type instant = time.Duration

const (
	// never is the time of an event that has not happened. It is earlier than every valid instant. Its negation,
	// -never, is later than every valid instant.
	never instant = math.MinInt64 / 2
	// saveEvery is how often the engine journals its time, even when idle. After a crash, engine time resumes from
	// the last saved value, so leases expire later than they would have. saveEvery bounds that delay.
	saveEvery = 5 * time.Second
	// firstSave is the delay before the first save. The delay doubles up to saveEvery. It starts short so that
	// the journaled time advances even in a crash loop.
	firstSave = 100 * time.Millisecond
	// heldCheckInterval is how often the engine checks whether another process has taken over the journal, so that
	// waiting requests fail promptly if one has.
	heldCheckInterval = time.Second
	// frozenAfter is the gap between two readings of the clock beyond which the process cannot have been serving:
	// runAlarms reads the clock every heldCheckInterval, even when idle.
	frozenAfter = 2 * heldCheckInterval
)

// now returns the engine time. It stands still until the first call of Engine.Sync supplies the list of proxies,
// because no lease can be granted before then. It also stands still while the process is frozen, as in a paused VM.
// The caller must hold the lock.
func (e *Engine) now() instant {
	if !e.synced {
		return e.base
	}

	elapsed := e.Clock.Since(e.started)

	// The engine may have served for one interval of the gap. Counting that also keeps a starved process expiring leases.
	if gap := elapsed - e.lastRead; e.detectsFreezes && gap > frozenAfter {
		e.base -= gap - heldCheckInterval
		e.gateways.Interrupt()
	}

	e.lastRead = elapsed

	return e.base + elapsed
}

// wallTime converts m to wall-clock time, assuming no downtime or clock jump.
func (e *Engine) wallTime(m instant) time.Time { return e.Clock.Now().Add(m - e.now()) }

func (e *Engine) timeChange() Change {
	return Change{Kind: kindTime, Value: binary.BigEndian.AppendUint64(nil, uint64(e.now()))} // #nosec G115 -- not negative
}

func (e *Engine) loadTime(value []byte) error {
	if len(value) != 8 {
		return fmt.Errorf("engine time has %d bytes, not 8", len(value))
	}
	e.base = instant(binary.BigEndian.Uint64(value)) // #nosec G115 -- timeChange encoded it from an instant
	if e.base < 0 || e.base > -never {
		return fmt.Errorf("engine time %d is out of range", e.base)
	}
	return nil
}

// alarm schedules a callback at an engine time.
type alarm struct {
	at instant
	// handler is called with the engine locked when the alarm is due.
	handler alarmHandler
	// index is the heap position plus one, or 0 if the alarm is not scheduled.
	index int
}

type alarmHandler interface {
	fire(e *Engine, now instant)
}

// alarms is a min-heap ordered by due time.
type alarms []*alarm

func (a alarms) Len() int           { return len(a) }
func (a alarms) Less(i, j int) bool { return a[i].at < a[j].at }

func (a alarms) Swap(i, j int) {
	a[i], a[j] = a[j], a[i]
	a[i].index, a[j].index = i+1, j+1
}

// Push implements heap.Interface.
func (a *alarms) Push(x any) {
	al, _ := x.(*alarm)
	*a = append(*a, al)
	al.index = len(*a)
}

// Pop implements heap.Interface.
func (a *alarms) Pop() any {
	old := *a
	al := old[len(old)-1]
	old[len(old)-1] = nil
	*a = old[:len(old)-1]
	al.index = 0
	return al
}

// schedule sets the due time of a, replacing any previous one.
func (e *Engine) schedule(a *alarm, at instant) {
	a.at = at
	if a.index == 0 {
		heap.Push(&e.alarms, a)
	} else {
		heap.Fix(&e.alarms, a.index-1)
	}
	if e.alarms[0] != a {
		return
	}
	select {
	case e.wake <- struct{}{}:
	default: // already signaled
	}
}

func (e *Engine) unschedule(a *alarm) {
	if a.index > 0 {
		heap.Remove(&e.alarms, a.index-1)
	}
}

// fireDueAlarms runs every alarm that is due and returns the current engine time.
func (e *Engine) fireDueAlarms() instant {
	now := e.now()
	for e.err == nil && len(e.alarms) > 0 && e.alarms[0].at <= now {
		a := e.alarms[0]
		heap.Pop(&e.alarms)
		a.handler.fire(e, now)
	}
	return now
}

// runAlarms fires alarms on time until the engine stops. It also stops the engine if the journal is taken over.
func (e *Engine) runAlarms() {
	for {
		lost := e.journal.Held()
		e.mu.Lock()
		if lost != nil {
			e.stop(lost)
		}
		now := e.fireDueAlarms()
		next := now + heldCheckInterval
		if len(e.alarms) > 0 && e.synced {
			next = min(next, e.alarms[0].at)
		}
		timer := e.Clock.NewTimer(next - now) // created under the lock, so that a test cannot advance the fake clock in between
		e.unlock()
		select {
		case <-timer.C():
		case <-e.wake:
		case <-e.stopped:
			timer.Stop()
			return
		}
		timer.Stop()
	}
}

// timeSaver journals the engine time periodically.
type timeSaver struct {
	alarm alarm
	after time.Duration
}

func (s *timeSaver) begin(e *Engine) {
	s.after, s.alarm.handler = firstSave, s
	e.schedule(&s.alarm, e.now()+s.after)
}

func (s *timeSaver) fire(e *Engine, now instant) {
	e.stageChange(e.timeChange())
	s.after = min(2*s.after, saveEvery)
	e.schedule(&s.alarm, now+s.after)
}
