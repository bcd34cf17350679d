package app

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"go.opentelemetry.io/contrib/exporters/autoexport"
	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"k8s.io/client-go/rest"
)

// flushTimeout limits how long an unreachable collector delays shutdown.
const flushTimeout = 3 * time.Second

// startTracing installs the global tracer provider if the OTEL_* variables enable tracing. `service` is the service
// name, unless OTEL_SERVICE_NAME overrides it. The returned function flushes pending spans.
func startTracing(ctx context.Context, service string) (stop func(), err error) {
	if !tracingEnabled() {
		return func() {}, nil
	}
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) { slog.Warn("tracing error", "error", err) }))
	res, err := resource.New(ctx,
		resource.WithAttributes(attribute.String("service.name", service)),
		resource.WithHost(), resource.WithTelemetrySDK(), resource.WithFromEnv())
	if err != nil {
		return nil, fmt.Errorf("set up tracing (OTEL_RESOURCE_ATTRIBUTES): %w", err)
	}
	exporter, err := autoexport.NewSpanExporter(ctx)
	if err != nil {
		return nil, fmt.Errorf("set up tracing (OTEL_TRACES_EXPORTER, OTEL_EXPORTER_OTLP_PROTOCOL): %w", err)
	}
	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter), sdktrace.WithResource(res))
	otel.SetTracerProvider(provider)
	// Baggage is not propagated: it would copy client-supplied text into workflow histories.
	otel.SetTextMapPropagator(propagation.TraceContext{})
	return func() {
		flush, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTimeout)
		defer cancel()
		if err := provider.Shutdown(flush); err != nil {
			otel.Handle(err)
		}
	}, nil
}

// traceHandler records a server span for each request to h, except Kubernetes health probes and metrics scrapes. It
// returns h itself if tracing is disabled.
func traceHandler(h http.Handler) http.Handler {
	if !tracingEnabled() {
		return h
	}
	return otelhttp.NewHandler(h, "api", otelhttp.WithFilter(func(r *http.Request) bool {
		return !slices.Contains([]string{"/healthz", "/readyz", "/metrics"}, r.URL.Path)
	}))
}

// traceKubernetes returns a configuration whose requests are recorded as child spans.
// Requests outside a trace, such as watches and leader election, are not recorded.
func traceKubernetes(config *rest.Config) *rest.Config {
	if !tracingEnabled() {
		return config
	}
	config = rest.CopyConfig(config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return otelhttp.NewTransport(next,
			otelhttp.WithFilter(func(r *http.Request) bool { return trace.SpanFromContext(r.Context()).IsRecording() }),
			otelhttp.WithSpanNameFormatter(func(_ string, r *http.Request) string { return "kubernetes " + r.Method }))
	})
	return config
}

func tracingEnabled() bool {
	exporter := os.Getenv("OTEL_TRACES_EXPORTER")
	if exporter == "none" || strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true") {
		return false
	}
	return exporter != "" || os.Getenv("OTEL_EXPORTER_OTLP_ENDPOINT") != "" || os.Getenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT") != ""
}
