package isolate

import "time"

const (
	// A task times out only after it has worked for 1/minShare of its time limit, so that neither a busy machine nor
	// its lowered priority fails a render that is well within the limit.
	minShare = 6
	// maxExtension bounds that extension, as a multiple of the limit.
	maxExtension = 5
)

// usage measures one attempt.
type usage struct {
	began time.Time
	// cpu is the child's CPU time at the last sample.
	cpu time.Duration
	// work is the CPU time of the attempt, plus the time that its parent spent on its questions. Unlike the elapsed
	// time, it hardly grows with the load of the machine.
	work time.Duration
}

// sample must be called every pollInterval.
func (u *usage) sample(p *Process) {
	cpu := p.cpuTime()

	switch {
	case p.Waiting.Load(), cpu == 0:
		u.work += pollInterval
	case !p.hasUnreadInput(): // the start of a new child is not the task's work
		u.work += cpu - u.cpu
	}

	u.cpu = cpu
}

func (u *usage) exceeds(limit time.Duration, now time.Time) bool {
	if u.work < limit/minShare {
		limit *= maxExtension
	}

	return now.Sub(u.began) >= limit
}
