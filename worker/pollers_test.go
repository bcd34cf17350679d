package worker_test

import (
	"context"
	"testing"

	"go.temporal.io/api/workflowservice/v1"
	temporalclient "go.temporal.io/sdk/client"
	"google.golang.org/grpc"

	"example.com/fairlead/deploy/local/localtest"
)

// After a burst, the server's last backlog hint for the sticky queue can be stale. The worker
// must still poll the normal queue, where the first task of every run arrives.
func TestNewRunsStartDespiteAStaleBacklogHint(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	staleHint := func(ctx context.Context, method string, request, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		for {
			err := invoke(ctx, method, request, reply, cc, options...)
			task, isPoll := reply.(*workflowservice.PollWorkflowTaskQueueResponse)
			if err != nil || !isPoll {
				return err
			}
			if len(task.TaskToken) > 0 { // an empty response would reset the hint
				task.BacklogCountHint = 5
				return nil
			}
		}
	}
	w.temporal = localtest.TemporalClient(t, func(o *temporalclient.Options) {
		o.ConnectionOptions.DialOptions = []grpc.DialOption{grpc.WithChainUnaryInterceptor(staleHint)}
	})
	w.signaller.Temporal = w.temporal
	w.run()
	for range 3 {
		w.sees(w.create(colored("shop", "blue")), "it is Synced", synced)
	}
}
