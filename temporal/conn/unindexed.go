package conn

import (
	"context"
	"maps"
	"strings"
	"time"

	commonpb "go.temporal.io/api/common/v1"
	schedulepb "go.temporal.io/api/schedule/v1"
	"go.temporal.io/api/workflowservice/v1"
	"go.temporal.io/sdk/converter"
	"go.temporal.io/sdk/interceptor"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

const (
	// memoUnindexed marks a workflow that was started without search attributes. The memo is
	// part of the history and survives continue-as-new, so decisions based on it replay safely.
	memoUnindexed = "unindexed"
	// recheckInterval is how long a check for the namespace's search attributes is cached. If an administrator
	// registers the missing attributes, they go unnoticed for at most this long.
	recheckInterval = time.Minute
)

// intercept is a gRPC interceptor that lets workflows start when the namespace lacks the search attributes, for
// example after Temporal has lost its database. It registers the attributes if it is allowed to, and otherwise
// removes them from the request.
func (a *attributes) intercept(ctx context.Context, method string, request, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	strip := stripper(request)
	if strip == nil {
		return invoke(ctx, method, request, reply, cc, options...)
	}
	// Give a.ensure a context without this call's gRPC headers. It makes its own calls to Temporal, and the SDK adds
	// headers to those too, so the headers would otherwise be sent twice.
	nested := metadata.NewOutgoingContext(ctx, nil)
	// If a.ensure returns an error, send the request unchanged. The request's own result shows whether Temporal is
	// usable.
	if available, err := a.ensure(nested, recheckInterval); err == nil && !available {
		strip()
	}
	err := invoke(ctx, method, request, reply, cc, options...)
	failure := status.Convert(err)
	if failure.Code() != codes.InvalidArgument || !unknownAttribute(failure.Message()) {
		return err
	}
	if _, err := a.ensure(nested, time.Second); err != nil {
		return err
	}
	// The server rejected a search attribute, possibly because its namespace cache is stale. Return Unavailable,
	// which the SDK retries, to give the server time to refresh that cache.
	return status.Error(codes.Unavailable, failure.Message())
}

// unknownAttribute reports whether the server's error message is about an unregistered search attribute. It
// matches the text because the error has no structured details.
func unknownAttribute(message string) bool {
	return strings.Contains(message, "search attribute") && strings.Contains(message, "defined")
}

// stripper returns a function that removes the search attributes from request, or nil if the
// request does not start workflows.
func stripper(request any) func() {
	switch r := request.(type) {
	case *workflowservice.SignalWithStartWorkflowExecutionRequest:
		return func() { r.SearchAttributes, r.Memo = nil, markUnindexed(r.Memo) }
	case *workflowservice.StartWorkflowExecutionRequest:
		return func() { r.SearchAttributes, r.Memo = nil, markUnindexed(r.Memo) }
	case interface{ GetSchedule() *schedulepb.Schedule }:
		if start := r.GetSchedule().GetAction().GetStartWorkflow(); start != nil {
			return func() { start.SearchAttributes, start.Memo = nil, markUnindexed(start.Memo) }
		}
	}
	return nil
}

func markUnindexed(memo *commonpb.Memo) *commonpb.Memo {
	fields := map[string]*commonpb.Payload{memoUnindexed: {
		Metadata: map[string][]byte{converter.MetadataEncoding: []byte(converter.MetadataEncodingJSON)},
		Data:     []byte("true"),
	}}
	maps.Copy(fields, memo.GetFields())
	return &commonpb.Memo{Fields: fields}
}

// skipUpserts drops the search attribute updates of workflows marked with memoUnindexed. Such an update would name
// an unregistered attribute, so the server would fail the workflow task on every retry.
type skipUpserts struct{ interceptor.InterceptorBase }

func (*skipUpserts) InterceptWorkflow(ctx workflow.Context, next interceptor.WorkflowInboundInterceptor) interceptor.WorkflowInboundInterceptor {
	if workflow.GetInfo(ctx).Memo.GetFields()[memoUnindexed] == nil {
		return next
	}
	return unindexedInbound{next}
}

type unindexedInbound struct {
	interceptor.WorkflowInboundInterceptor
}

func (i unindexedInbound) Init(next interceptor.WorkflowOutboundInterceptor) error {
	return i.WorkflowInboundInterceptor.Init(unindexedOutbound{next})
}

type unindexedOutbound struct {
	interceptor.WorkflowOutboundInterceptor
}

func (unindexedOutbound) UpsertTypedSearchAttributes(workflow.Context, ...temporal.SearchAttributeUpdate) error {
	return nil
}
