package isolate

import (
	"slices"
	"time"
)

const (
	// maxSmall is the memory above which a task is large. A child that has done nothing yet has about 17 MiB.
	maxSmall = 64 << 20
	// smallReserve is the least memory for which a small task waits.
	smallReserve = 32 << 20
	// largeGrowth is how much more a large task is expected to need than it had when it was stopped.
	largeGrowth = 128 << 20
	// maxHeadroom is what remains unused of a container's limit: about 80 MiB for the program's code, and the rest for
	// what children allocate between two polls.
	maxHeadroom = 128 << 20
	// maxPrecedence is about twice the time of the largest sound folder.
	maxPrecedence = 30 * time.Second
)

// capacity decides which tasks may use memory. All sizes are in bytes.
type capacity struct {
	total int64
	// hard means that total is a container's limit, at which the kernel kills all of its processes.
	hard bool
	// base is the memory in use outside the children.
	base int64
}

// demand is the memory of a task.
type demand struct {
	// used is 0 while the task has no child, and expected is 0 until it has been stopped for memory.
	used, expected int64
	// running is the age of the task's current attempt.
	running time.Duration
}

type verdict int

const (
	fits verdict = iota
	// mustWait means that the task does not fit beside those that take precedence.
	mustWait
	// tooLarge means that the task does not fit even alone.
	tooLarge
)

// forChildren returns the memory that all children together may use.
func (c capacity) forChildren() int64 {
	// Without a limit, a parent that is large by itself must not leave its children nothing.
	if !c.hard {
		return c.total/8*7 - min(c.base, c.total/2)
	}

	return c.total - c.headroom() - c.base
}

func (c capacity) headroom() int64 { return min(c.total/4, maxHeadroom) }

// judge decides about queue[i]. The first large task of the queue takes precedence, so that one always completes. The
// small tasks follow, and then the other large ones.
func (c capacity) judge(queue []demand, i int) verdict {
	// Exceeding a setting kills nothing, so a likely runaway does not hold the other large tasks until its time limit.
	if !c.hard {
		queue = withoutOverdue(queue)
	}

	first := max(slices.IndexFunc(queue, demand.isLarge), 0)
	task := queue[i]
	free := c.forChildren()

	switch {
	case i == first && c.hard && task.used > free:
		return tooLarge
	case i == first, !c.hard && !task.isLarge():
		return fits
	}

	// Small tasks grow little between two polls. With part of the headroom, one can run beside the largest task.
	if !task.isLarge() {
		free += c.headroom() / 4
	}

	for j, other := range queue {
		switch {
		case j <= i && other.isLarge() == task.isLarge():
			// Tasks that wait count too, or later ones could overtake them for ever.
			free -= other.size()
		case j == first, task.isLarge() && !other.isLarge():
			free -= other.used
		}
	}

	if free < 0 {
		return mustWait
	}

	return fits
}

// withoutOverdue returns a copy of queue in which the tasks that have run for maxPrecedence demand nothing.
func withoutOverdue(queue []demand) []demand {
	queue = slices.Clone(queue)
	for i, task := range queue {
		if task.running >= maxPrecedence {
			queue[i] = demand{}
		}
	}

	return queue
}

func (d demand) size() int64   { return max(d.used, d.expected) }
func (d demand) isLarge() bool { return d.size() > maxSmall }

// estimate returns what a task that is stopped now should wait for. A small task remains small.
func (d demand) estimate() int64 {
	if d.used > maxSmall {
		return max(d.expected, d.used+largeGrowth)
	}

	return max(d.expected, smallReserve, min(d.used*3/2, maxSmall))
}
