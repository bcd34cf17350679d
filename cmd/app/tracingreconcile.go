package app

import (
	"context"

	"go.opentelemetry.io/otel/propagation"
	"go.temporal.io/sdk/converter"
	"go.temporal.io/sdk/interceptor"
	"go.temporal.io/sdk/log"
	"go.temporal.io/sdk/workflow"
)

// reconcileTracing wraps the Temporal SDK's tracing interceptor to give each reconcile its own trace. The SDK
// alone would use one trace for the whole lifetime of a Kubernetes object. With this wrapper, an activity joins
// the trace of the latest signal, which is the signal that triggered the reconcile.
//
// A call into the workflow passes through runTracing, then the SDK's interceptor, then signalTracing.
type reconcileTracing struct {
	interceptor.Interceptor
	tracer interceptor.Tracer
}

func (t *reconcileTracing) InterceptWorkflow(ctx workflow.Context, next interceptor.WorkflowInboundInterceptor) interceptor.WorkflowInboundInterceptor {
	inner := &signalTracing{WorkflowInboundInterceptor: next, tracer: t.tracer}
	return &runTracing{WorkflowInboundInterceptor: t.Interceptor.InterceptWorkflow(ctx, inner), inner: inner}
}

// runTracing lets the SDK's interceptor create its RunWorkflow span only for the first run of a workflow, and not
// for the runs that follow a continue-as-new.
type runTracing struct {
	interceptor.WorkflowInboundInterceptor
	inner *signalTracing
}

func (r *runTracing) ExecuteWorkflow(ctx workflow.Context, in *interceptor.ExecuteWorkflowInput) (any, error) {
	next := r.WorkflowInboundInterceptor
	if workflow.GetInfo(ctx).ContinuedExecutionRunID != "" {
		next = r.inner // skip the SDK's interceptor: its span for a continued run would mostly measure idle time
	}
	result, err := next.ExecuteWorkflow(ctx, in)
	if r.inner.continueAsNew != nil {
		return nil, r.inner.continueAsNew
	}
	return result, err
}

// signalTracing remembers the span of the latest signal.
type signalTracing struct {
	interceptor.WorkflowInboundInterceptor
	tracer interceptor.Tracer
	signal interceptor.TracerSpan
	// continueAsNew carries the workflow's continue-as-new error past the SDK's interceptor, which would record it
	// as a failure. signalTracing stores the error here and returns nil; runTracing returns the stored error.
	continueAsNew error
}

func (s *signalTracing) Init(next interceptor.WorkflowOutboundInterceptor) error {
	return s.WorkflowInboundInterceptor.Init(&activityTracing{WorkflowOutboundInterceptor: next, inbound: s})
}

func (s *signalTracing) ExecuteWorkflow(ctx workflow.Context, in *interceptor.ExecuteWorkflowInput) (any, error) {
	result, err := s.WorkflowInboundInterceptor.ExecuteWorkflow(ctx, in)
	if workflow.IsContinueAsNewError(err) {
		s.continueAsNew = err
		return nil, nil
	}
	return result, err
}

// HandleSignal remembers the sender's span, which it reads from the signal's header. The header stays the same
// when the workflow is replayed, whereas a span that the worker starts would be different each time.
func (s *signalTracing) HandleSignal(ctx workflow.Context, in *interceptor.HandleSignalInput) error {
	var carrier propagation.MapCarrier
	header := interceptor.WorkflowHeader(ctx)[s.tracer.Options().HeaderKey]
	if header != nil && converter.GetDefaultDataConverter().FromPayload(header, &carrier) == nil {
		s.signal = s.tracer.SpanFromContext(propagation.TraceContext{}.Extract(context.Background(), carrier))
	}
	return s.WorkflowInboundInterceptor.HandleSignal(ctx, in)
}

func (s *signalTracing) withSignalSpan(ctx workflow.Context) workflow.Context {
	if s.signal == nil {
		return ctx
	}
	return workflow.WithValue(ctx, s.tracer.Options().SpanContextKey, s.signal)
}

// activityTracing attributes activities, operations and log records to the latest signal.
type activityTracing struct {
	interceptor.WorkflowOutboundInterceptor
	inbound *signalTracing
}

func (a *activityTracing) ExecuteActivity(ctx workflow.Context, name string, args ...any) workflow.Future {
	return a.WorkflowOutboundInterceptor.ExecuteActivity(a.inbound.withSignalSpan(ctx), name, args...)
}

func (a *activityTracing) ExecuteLocalActivity(ctx workflow.Context, name string, args ...any) workflow.Future {
	return a.WorkflowOutboundInterceptor.ExecuteLocalActivity(a.inbound.withSignalSpan(ctx), name, args...)
}

func (a *activityTracing) ExecuteChildWorkflow(ctx workflow.Context, name string, args ...any) workflow.ChildWorkflowFuture {
	return a.WorkflowOutboundInterceptor.ExecuteChildWorkflow(a.inbound.withSignalSpan(ctx), name, args...)
}

func (a *activityTracing) SignalChildWorkflow(ctx workflow.Context, id, name string, arg any) workflow.Future {
	return a.WorkflowOutboundInterceptor.SignalChildWorkflow(a.inbound.withSignalSpan(ctx), id, name, arg)
}

func (a *activityTracing) GetLogger(ctx workflow.Context) log.Logger {
	return a.WorkflowOutboundInterceptor.GetLogger(a.inbound.withSignalSpan(ctx))
}
