package worker_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/api/workflowservice/v1"
	temporalclient "go.temporal.io/sdk/client"
	"google.golang.org/grpc"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// After a burst, the server's last backlog hint for the sticky queue can be stale. The worker
// must still poll the normal queue, where the first task of every run arrives.
func TestQueuesArePolledDespiteAStaleBacklogHint(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	var normalPolls atomic.Int32
	staleHint := func(ctx context.Context, method string, request, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		poll, _ := request.(*workflowservice.PollWorkflowTaskQueueRequest)
		if poll.GetTaskQueue().GetName() == wire.QueueAddons {
			normalPolls.Add(1)
			defer normalPolls.Add(-1)
		}
		err := invoke(ctx, method, request, reply, cc, options...)
		if task, ok := reply.(*workflowservice.PollWorkflowTaskQueueResponse); ok {
			task.BacklogCountHint = 5
		}
		return err
	}
	w.temporal = localtest.TemporalClient(t, func(o *temporalclient.Options) {
		o.ConnectionOptions.DialOptions = []grpc.DialOption{grpc.WithChainUnaryInterceptor(staleHint)}
	})
	w.signaller.Temporal = w.temporal
	w.run()
	for range 2 {
		w.await(w.create(configMapManifest("shop", "blue")), "it is Synced", synced)
	}
	// The wait must end before a long poll expires, which would reset the hint.
	eventually.Within(t, "the normal queue is polled", 45*time.Second, func() bool { return normalPolls.Load() > 0 })

	t.Log("the queue of waits is polled only for activities")

	pollers := func(kind enumspb.TaskQueueType) int {
		queue, err := w.temporal.DescribeTaskQueue(t.Context(), wire.WaitsOf(wire.QueueAddons), kind)
		if err != nil {
			t.Fatal(err)
		}

		return len(queue.GetPollers())
	}
	eventually.Until(t, "the queue is polled for activities", func() bool { return pollers(enumspb.TASK_QUEUE_TYPE_ACTIVITY) > 0 })

	if got := pollers(enumspb.TASK_QUEUE_TYPE_WORKFLOW); got != 0 {
		t.Errorf("workflow pollers = %d, want 0", got)
	}
}
