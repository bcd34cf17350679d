package worker

import (
	"context"
	"errors"

	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/interceptor"

	"example.com/fairlead/internal/addons/isolate"
)

var errRenderStopped = errors.New("the worker stopped during a render")

// stopRenders cancels an activity that is in a long render when the worker stops. Other activities get stopTimeout to
// finish. Stopping only the render would be unsafe, because its caller could conclude that the source is broken.
type stopRenders struct {
	interceptor.WorkerInterceptorBase
}

func (*stopRenders) InterceptActivity(_ context.Context, next interceptor.ActivityInboundInterceptor) interceptor.ActivityInboundInterceptor {
	return &stoppableActivity{interceptor.ActivityInboundInterceptorBase{Next: next}}
}

type stoppableActivity struct {
	interceptor.ActivityInboundInterceptorBase
}

func (a *stoppableActivity) ExecuteActivity(ctx context.Context, in *interceptor.ExecuteActivityInput) (any, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	result, err := a.Next.ExecuteActivity(isolate.WhileLong(ctx, func() {
		select {
		case <-activity.GetWorkerStopChannel(ctx):
			cancel(errRenderStopped)
		default:
		}
	}), in)
	if errors.Is(context.Cause(ctx), errRenderStopped) {
		return nil, errRenderStopped // another worker retries the activity
	}

	return result, err
}
