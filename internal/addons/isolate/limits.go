package isolate

import (
	"errors"
	"fmt"
	"time"

	"example.com/fairlead/internal/pkg/fetch"
)

// Reasons why a child process exits before it completes a task.
var (
	ErrRecursion = errors.New("the renderer crashed: a template includes or calls itself without end")
	ErrMemory    = errors.New("rendering exceeded the memory limit")
	ErrTime      = errors.New("rendering takes too long")
	// ErrEnded need not be the fault of the task.
	ErrEnded = errors.New("the renderer exited unexpectedly")
)

// errContainer is the ErrMemory of a task that does not fit its container even alone.
var errContainer = fmt.Errorf("%w of the container", ErrMemory)

// Limits bound the tasks of one kind.
type Limits struct {
	// Timeout limits one task. It is extended for a task that gets little CPU time; see usage.exceeds.
	Timeout time.Duration
	// Memory is the resident memory in bytes above which a child is killed. It is enforced only on Linux.
	Memory int64

	// long is the number of long tasks that can run beside the quick ones.
	long int
	// setting is the stem of the names of the flags and chart values.
	setting string
	subject string
	advice  string
	// isFixed means that no flag raises Memory.
	isFixed bool
}

// ChartLimits returns the default limits for the templates of a chart.
func ChartLimits() Limits {
	return Limits{
		Timeout: time.Minute, Memory: 512 << 20, long: 4, setting: "render",
		subject: "the templates of one chart", advice: "check for a loop in a template",
	}
}

// BuildLimits returns the default limits for all other work. The time of a kustomization grows with the square of its
// objects, and its memory with its bytes. On 2 cores, 2,000 ConfigMaps take about 6 s and 145 MiB, and 16 MB of CRDs,
// which is the limit of a folder, about 16 s and 850 MiB.
func BuildLimits() Limits {
	return Limits{
		Timeout: 5 * time.Minute, Memory: 1 << 30, long: 3, setting: "build",
		subject: "one add-on's kustomization, patches or substitution", advice: "check for a patch, variable or YAML alias that multiplies content",
	}
}

// small returns l with the memory limit of Job.Small. With the 40 MiB that a child can allocate between two polls, it
// stays below 200 MB.
func (l Limits) small() Limits {
	l.Memory = 150 << 20
	l.isFixed = true

	return l
}

// Exceeded reports whether err says that a task exceeded a limit.
func Exceeded(err error) bool {
	return errors.Is(err, ErrTime) || errors.Is(err, ErrMemory) || errors.Is(err, ErrRecursion)
}

func (l Limits) timeError() error {
	return fetch.Permanent("%w: the limit is %s; %s, or raise --%s-timeout (the chart's addons.%[4]s.timeout)", ErrTime, l.Timeout, l.advice, l.setting)
}

func (l Limits) memoryError() error {
	if l.isFixed {
		return fetch.Permanent("%w of %d MiB; %s, or split the input", ErrMemory, l.Memory>>20, l.advice)
	}

	return fetch.Permanent("%w of %d MiB; %s, or raise --%s-memory-mib (the chart's addons.%[4]s.memoryMiB)", ErrMemory, l.Memory>>20, l.advice, l.setting)
}

// containerError quotes no measurement, because an add-on's retries must get the same message.
func (l Limits) containerError(c capacity) error {
	return fetch.Permanent("%w, %d MiB, which it shares with Fairlead itself; %s, or raise that limit (with the chart, resources.limits.memory of the worker or api)",
		errContainer, c.total>>20, l.advice)
}
