package runs

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"go.temporal.io/api/workflowservice/v1"
	"google.golang.org/grpc"
)

// StallSuspects are the workflows whose task Temporal has retried on this process. The zero value is ready for concurrent use.
type StallSuspects struct {
	// retried maps a workflow ID to the time of its latest retry.
	retried sync.Map
}

// Intercept is a gRPC interceptor for the workers' client. Unlike an interceptor of workflows, it also sees the tasks
// that fail in the SDK or on the server, such as those with a nondeterministic replay or an unknown workflow type.
func (s *StallSuspects) Intercept(ctx context.Context, method string, request, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	err := invoke(ctx, method, request, reply, cc, options...)

	if task, ok := reply.(*workflowservice.PollWorkflowTaskQueueResponse); ok && task.GetAttempt() > 1 {
		s.retried.Store(task.GetWorkflowExecution().GetWorkflowId(), time.Now())
	}

	return err
}

// IDs returns the workflow IDs of all suspects.
func (s *StallSuspects) IDs() []string { return s.besides(nil) }

// Forget removes a suspect, until its task is retried again.
func (s *StallSuspects) Forget(id string) { s.retried.Delete(id) }

// besides returns the suspects that are not recorded. The latest come first, so that thousands which were just
// terminated do not delay a new one.
func (s *StallSuspects) besides(recorded map[string]StalledWorkflow) []string {
	retried := map[string]time.Time{}

	for id, at := range s.retried.Range {
		if _, known := recorded[id.(string)]; !known {
			retried[id.(string)] = at.(time.Time)
		}
	}

	return slices.SortedFunc(maps.Keys(retried), func(a, b string) int { return retried[b].Compare(retried[a]) })
}
