// Package stop handles termination signals. It has almost no imports, so Go runs its init function before those of
// the Temporal server's packages. A signal that arrives while they initialise is therefore caught, and still
// causes a clean exit.
package stop

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

var signals = make(chan os.Signal, 1)

func init() { signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM) }

// Context returns a context that is canceled by the first signal, even one that has already arrived. Later signals
// are ignored, because one Ctrl-C can produce two: the terminal signals this process and its parent, and the
// parent then signals this process too.
func Context() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		<-signals
		cancel()
	}()
	return ctx
}
