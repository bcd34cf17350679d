package isolate

import (
	"cmp"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"time"
)

// shared is the budget of all pools. It has no bound before Enable.
var shared = budget{children: map[*Process]int64{}}

// budget measures the memory of this process and its children, and queues the tasks that use it.
type budget struct {
	mu sync.Mutex
	// setting is the budget in bytes if container has no limit, or 0 for none.
	setting   int64
	container *cgroup

	// children holds the memory of every child, including those that are idle or exiting.
	children map[*Process]int64
	capacity capacity
	measured time.Time
	// queue is sorted by claim.rank.
	queue []*claim
}

// claim is a task's place in the budget, for all its attempts. Its fields are written under budget.mu.
type claim struct {
	rank    time.Time
	process *Process
	// started is when the task got that process.
	started time.Time
	// expected is demand.expected.
	expected int64
}

func (b *budget) locked(change func()) {
	b.mu.Lock()
	defer b.mu.Unlock()

	change()
}

func (b *budget) enter(c *claim) {
	b.locked(func() {
		b.queue = append(b.queue, c)
		slices.SortStableFunc(b.queue, func(x, y *claim) int { return x.rank.Compare(y.rank) })
	})
}

func (b *budget) leave(c *claim) {
	b.locked(func() {
		c.process = nil
		b.queue = slices.DeleteFunc(b.queue, func(other *claim) bool { return other == c })
	})
}

// judge decides about a claim that has entered. It stops idle children if their memory is needed.
func (b *budget) judge(c *claim) (verdict, demand, capacity) {
	b.mu.Lock()
	defer b.mu.Unlock()

	// All tasks share one measurement in each interval.
	if time.Since(b.measured) > pollInterval/2 {
		b.measure()
	}

	demands := make([]demand, len(b.queue))
	for i, queued := range b.queue {
		demands[i] = demand{used: b.children[queued.process], expected: queued.expected}
		if queued.process != nil {
			demands[i].running = time.Since(queued.started)
		}
	}

	full := b.usedByChildren() > b.capacity.forChildren()

	for p, used := range b.children {
		switch {
		case slices.ContainsFunc(b.queue, func(queued *claim) bool { return queued.process == p }):
		case !b.capacity.hard && used <= maxSmall:
			// A runaway can exceed a setting for minutes, and each small task would then have to start a new child.
			demands = append(demands, demand{used: used})
		case full:
			p.expiry.Reset(0)
		}
	}

	i := slices.Index(b.queue, c)

	return b.capacity.judge(demands, i), demands[i], b.capacity
}

// isTooLargeToIdle reports whether p should exit after its task. Nothing polls an idle child while its parent grows.
func (b *budget) isTooLargeToIdle(p *Process) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	return b.children[p] > max(maxSmall, b.capacity.total/4)
}

// collectGarbage returns the unused memory of this process to the kernel, and measures again.
func (b *budget) collectGarbage() {
	debug.FreeOSMemory()
	b.locked(b.measure)
}

func (b *budget) measure() {
	b.measured = time.Now()
	b.capacity = capacity{total: cmp.Or(b.setting, noLimit)}

	var inContainer int64

	if limit := b.container.limit(); limit < noLimit {
		b.capacity.total = limit
		b.capacity.hard = true
		inContainer = b.container.used()
	}

	// Every task fits a command that has no bound, and reading /proc would add several percent to its CPU time.
	if b.capacity.total == noLimit {
		return
	}

	// An exiting child reports nothing, but its cgroup still counts its memory.
	for p, last := range b.children {
		b.children[p] = cmp.Or(anonymousMemory(p.cmd.Process.Pid), last)
	}

	// A container can hold other processes, such as the servers of `fairlead server`.
	b.capacity.base = max(anonymousMemory(os.Getpid()), inContainer-b.usedByChildren())
}

func (b *budget) usedByChildren() (sum int64) {
	for _, used := range b.children {
		sum += used
	}

	return sum
}
