package worker

import (
	"context"
	"errors"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"example.com/fairlead/activities/provider"
)

// ProviderMetrics counts provider calls.
type ProviderMetrics struct{ requests *prometheus.CounterVec }

// NewProviderMetrics registers the provider metrics.
func NewProviderMetrics(r prometheus.Registerer) (*ProviderMetrics, error) {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "provider_requests_total",
		Help: "Provider calls by operation and result: ok, not_found, quota_exceeded, busy, transient or permanent.",
	}, []string{"provider", "op", "result"})
	if err := r.Register(requests); err != nil {
		return nil, fmt.Errorf("register provider metrics: %w", err)
	}
	return &ProviderMetrics{requests}, nil
}

var resultLabels = map[error]string{
	nil:                       "ok",
	provider.ErrNotFound:      "not_found",
	provider.ErrQuotaExceeded: "quota_exceeded",
	provider.ErrBusy:          "busy",
	provider.ErrTransient:     "transient",
	provider.ErrPermanent:     "permanent",
}

// instrumented wraps a provider, and adds a span and a metric to each call except Places and Check. It has the
// methods of the optional provider interfaces even if the wrapped provider lacks them, so callers must use
// provider.As instead of a type assertion.
type instrumented struct {
	provider.Provider
	name    string
	metrics *ProviderMetrics
}

func (p *instrumented) Unwrap() provider.Provider { return p.Provider }

func (p *instrumented) Prepare(ctx context.Context, req provider.Request) error {
	ctx, end := p.start(ctx, "prepare", req.ID)
	return end(p.Provider.Prepare(ctx, req))
}

func (p *instrumented) Create(ctx context.Context, req provider.Request) (provider.Instance, error) {
	ctx, end := p.start(ctx, "create", req.ID)
	inst, err := p.Provider.Create(ctx, req)
	return inst, end(err)
}

func (p *instrumented) Get(ctx context.Context, id provider.ID) (provider.Instance, error) {
	ctx, end := p.start(ctx, "get", id)
	inst, err := p.Provider.Get(ctx, id)
	return inst, end(err)
}

func (p *instrumented) Delete(ctx context.Context, id provider.ID) error {
	ctx, end := p.start(ctx, "delete", id)
	return end(p.Provider.Delete(ctx, id))
}

func (p *instrumented) Disown(ctx context.Context, id provider.ID) error {
	ctx, end := p.start(ctx, "disown", id)
	return end(p.Provider.Disown(ctx, id))
}

func (p *instrumented) List(ctx context.Context) (provider.Listing, error) {
	ctx, end := p.start(ctx, "list", provider.ID{})
	listing, err := p.Provider.List(ctx)
	return listing, end(err)
}

func (p *instrumented) DeleteRetaining(ctx context.Context, id provider.ID) error {
	retainer, _ := provider.As[provider.Retainer](p.Provider)
	ctx, end := p.start(ctx, "delete", id)
	return end(retainer.DeleteRetaining(ctx, id))
}

func (p *instrumented) CreatePending(ctx context.Context, id provider.ID) (bool, error) {
	async, _ := provider.As[provider.AsyncCreator](p.Provider)
	ctx, end := p.start(ctx, "pending", id)
	pending, err := async.CreatePending(ctx, id)
	return pending, end(err)
}

// start begins a span and returns the function that ends it. Only an error's class is recorded, because a
// backend's error message may quote the request, which can contain credentials.
func (p *instrumented) start(ctx context.Context, op string, id provider.ID) (context.Context, func(error) error) {
	ctx, span := otel.Tracer("example.com/fairlead/worker").Start(ctx, "provider."+op, trace.WithSpanKind(trace.SpanKindClient),
		trace.WithAttributes(attribute.String("provider", p.name), attribute.String("place", id.Place), attribute.String("instance", id.Name)))
	return ctx, func(err error) error {
		result := resultLabels[provider.Class(err)]
		span.SetAttributes(attribute.String("result", result))
		if err != nil && !errors.Is(err, provider.ErrNotFound) {
			span.SetStatus(codes.Error, result)
		}
		span.End()
		if p.metrics != nil {
			p.metrics.requests.WithLabelValues(p.name, op, result).Inc()
		}
		return err
	}
}
