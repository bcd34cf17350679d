package app

import (
	"context"
	"time"

	"github.com/spf13/pflag"
)

// shutdownSettings let an API replica serve after SIGTERM, while its clients move to the others.
type shutdownSettings struct {
	delay time.Duration
	// signaled returns an error once the signal has arrived. It is nil without a delay.
	signaled func() error
}

func (s *shutdownSettings) addFlags(f *pflag.FlagSet) {
	f.DurationVar(&s.delay, "shutdown-delay", 0, "`time` for which one of several replicas serves after SIGTERM, and for which requests wait for the next leader")
}

// postpone returns a context that is canceled s.delay after ctx.
func (s *shutdownSettings) postpone(ctx context.Context) (context.Context, context.CancelFunc) {
	if s.delay <= 0 {
		return context.WithCancel(ctx)
	}

	s.signaled = ctx.Err
	later, cancel := context.WithCancel(context.WithoutCancel(ctx))
	context.AfterFunc(ctx, func() { time.AfterFunc(s.delay, cancel) })

	return later, cancel
}

func (s *shutdownSettings) draining() bool { return s.signaled != nil && s.signaled() != nil }
