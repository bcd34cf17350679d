package cloud

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"example.com/fairlead/activities/provider"
)

const (
	// RequestTimeout limits one request to a cloud's API.
	RequestTimeout = 30 * time.Second
	// admissionTimeout limits how long a call waits for a slot in Admit. The Temporal activity that makes the call
	// has one minute per attempt, and most of that minute must remain for the call itself.
	admissionTimeout = 20 * time.Second
)

// Pacer keeps a provider within the rate limit of its API. It is safe for concurrent use.
type Pacer struct {
	setting string
	limiter *rate.Limiter
	slots   *semaphore.Weighted
}

// NewPacer returns a Pacer that allows perSecond requests after an initial burst, and admits `slots` calls at once.
// Its errors name setting, such as "gcp.requestsPerSecond".
func NewPacer(setting string, perSecond float64, burst, slots int) *Pacer {
	return &Pacer{setting, rate.NewLimiter(rate.Limit(perSecond), burst), semaphore.NewWeighted(int64(slots))}
}

// Admit waits for one of a limited number of slots for Prepare, Create and Delete calls. It returns
// provider.ErrBusy after admissionTimeout.
//
// Without slots, hundreds of calls could share the rate limit. Each needs several requests in a row, so all of
// them would time out. The periodic sweeps use the same rate limit and would time out too.
func (p *Pacer) Admit(ctx context.Context) (release func(), err error) {
	limited, cancel := context.WithTimeout(ctx, admissionTimeout)
	defer cancel()
	if p.slots.Acquire(limited, 1) != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, fmt.Errorf("waiting for other instances; raise %s to change more at once: %w", p.setting, provider.ErrBusy)
	}
	return func() { p.slots.Release(1) }, nil
}

// Wait blocks until one request may be sent. It fails if the deadline of ctx has passed by then.
func (p *Pacer) Wait(ctx context.Context) error {
	if err := p.limiter.Wait(ctx); err != nil {
		return fmt.Errorf("wait for %s: %w", p.setting, err)
	}
	return provider.Overdue(ctx)
}

// Charge counts a request that is sent without waiting. Later requests wait longer instead.
func (p *Pacer) Charge() { p.limiter.Reserve() }

// NewTransport returns a transport that traces requests and logs them at the debug level.
func NewTransport(providerType string) http.RoundTripper {
	base := &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSHandshakeTimeout: RequestTimeout, IdleConnTimeout: time.Minute,
		// With HTTP/2, all requests share one connection. Pings detect that it has died; without them, requests
		// would keep using the dead connection.
		HTTP2: &http.HTTP2Config{SendPingTimeout: RequestTimeout},
	}
	// The empty propagator keeps trace headers out of the requests. The filter creates a span only for a request
	// that is already part of a recorded trace.
	traced := otelhttp.NewTransport(base, otelhttp.WithPropagators(propagation.NewCompositeTextMapPropagator()),
		otelhttp.WithFilter(func(r *http.Request) bool { return trace.SpanFromContext(r.Context()).IsRecording() }),
		otelhttp.WithSpanNameFormatter(func(_ string, r *http.Request) string { return providerType + " " + r.Method }))
	return loggingTransport{traced, providerType + " call"}
}

type loggingTransport struct {
	base    http.RoundTripper
	message string
}

func (t loggingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	start := time.Now()
	resp, err := t.base.RoundTrip(req)
	// Bodies are not logged, because they contain user data.
	call := []any{"method", req.Method, "url", req.URL.RequestURI(), "duration", time.Since(start)}
	if err != nil {
		slog.DebugContext(req.Context(), t.message, append(call, "error", err)...)
		return nil, err
	}
	slog.DebugContext(req.Context(), t.message, append(call, "status", resp.StatusCode)...)
	return resp, nil
}
