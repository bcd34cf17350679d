package app

import (
	"context"
	"fmt"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel"
	otelprometheus "go.opentelemetry.io/otel/exporters/prometheus"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/contrib/opentelemetry"
	"go.temporal.io/sdk/interceptor"
	"go.temporal.io/sdk/log"
)

// instrumentTemporal makes a client, and the workers that use it, export the SDK's metrics to
// registry and record spans if tracing is enabled. Call it once per registry.
func instrumentTemporal(options *client.Options, registry prometheus.Registerer) error {
	exporter, err := otelprometheus.New(otelprometheus.WithRegisterer(registry), otelprometheus.WithoutScopeInfo(), otelprometheus.WithoutTargetInfo())
	if err != nil {
		return fmt.Errorf("register the Temporal SDK's metrics: %w", err)
	}
	// The SDK records seconds, while OpenTelemetry's default buckets suit milliseconds.
	seconds := sdkmetric.NewView(sdkmetric.Instrument{Kind: sdkmetric.InstrumentKindHistogram}, sdkmetric.Stream{
		Aggregation: sdkmetric.AggregationExplicitBucketHistogram{Boundaries: []float64{.01, .05, .1, .5, 1, 5, 15, 60, 300}},
	})
	options.MetricsHandler = opentelemetry.NewMetricsHandler(opentelemetry.MetricsHandlerOptions{
		Meter:                sdkmetric.NewMeterProvider(sdkmetric.WithReader(exporter), sdkmetric.WithView(seconds)).Meter("temporal-sdk-go"),
		OnError:              otel.Handle,
		UseMonotonicCounters: true,
	})
	if !tracingEnabled() {
		return nil
	}
	tracer, err := opentelemetry.NewTracer(opentelemetry.TracerOptions{DisableBaggage: true, AllowInvalidParentSpans: true, SpanStarter: startSpan})
	if err != nil {
		return fmt.Errorf("create the Temporal tracer: %w", err)
	}
	options.Interceptors = append(options.Interceptors, &reconcileTracing{
		Interceptor: interceptor.NewTracingInterceptor(logTracer{tracer}),
		tracer:      tracer,
	})
	return nil
}

// startSpan starts a span, except for the creation of a Temporal Schedule. That span would be stored in the
// Schedule, and become the parent of every workflow run that the Schedule starts.
func startSpan(ctx context.Context, tracer trace.Tracer, name string, options ...trace.SpanStartOption) trace.Span {
	if strings.HasPrefix(name, "CreateSchedule:") {
		return noop.Span{}
	}
	_, span := tracer.Start(ctx, name, options...)
	return span
}

// logTracer makes workflow and activity loggers log the trace and span IDs under the same keys as NewLogHandler.
type logTracer struct{ interceptor.Tracer }

func (logTracer) GetLogger(logger log.Logger, ref interceptor.TracerSpanRef) log.Logger {
	span, ok := ref.(trace.Span)
	if !ok {
		return logger
	}
	return log.With(logger, keyTraceID, span.SpanContext().TraceID().String(), keySpanID, span.SpanContext().SpanID().String())
}
