package isolate

import "context"

type (
	failingKey  struct{}
	progressKey struct{}
)

// Failing marks the tasks that run with the returned context as those of an add-on that is in error. They share slots
// of their own, and take none from other add-ons.
func Failing(ctx context.Context) context.Context {
	return context.WithValue(ctx, failingKey{}, true)
}

// WhileLong has poll called many times a second while a long task runs with the returned context.
func WhileLong(ctx context.Context, poll func()) context.Context {
	return context.WithValue(ctx, progressKey{}, poll)
}
