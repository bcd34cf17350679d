package isolate

import (
	"context"
	"os"
	"time"
)

// exitFull is the exit code of a child whose container is almost full.
const exitFull = 75

// guardContainer exits this child if it is large while its container uses more than ceiling bytes. The parent normally
// stops it sooner, but may be stalled. Nearer to the limit, the kernel evicts the program's code instead of killing a
// process, and then none of them makes progress for minutes.
func guardContainer(ctx context.Context, ceiling int64) {
	var container *cgroup

	for ceiling > 0 && ctx.Err() == nil {
		time.Sleep(pollInterval)

		switch {
		case anonymousMemory(os.Getpid()) <= maxSmall:
		case container == nil:
			container = findCgroup()
		case container.used() > ceiling:
			os.Exit(exitFull)
		}
	}
}
