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

// WhileLong has poll called many times a second while a task with the returned context runs long or waits for memory.
func WhileLong(ctx context.Context, poll func()) context.Context {
	return context.WithValue(ctx, progressKey{}, poll)
}

func reportProgress(ctx context.Context) {
	if poll, ok := ctx.Value(progressKey{}).(func()); ok {
		poll()
	}
}
