package app

import (
	"context"
	"fmt"
	"io"
	"log/slog"

	"go.opentelemetry.io/otel/trace"
)

// Log keys that correlate a record with a span.
const (
	keyTraceID = "traceID"
	keySpanID  = "spanID"
)

// NewLogHandler returns a handler that writes to w in the format "text" or "json".
// Records whose context carries a span include its trace and span IDs.
func NewLogHandler(w io.Writer, format string, level slog.Level) (slog.Handler, error) {
	options := &slog.HandlerOptions{Level: level}
	switch format {
	case "text":
		return spanHandler{slog.NewTextHandler(w, options)}, nil
	case "json":
		return spanHandler{slog.NewJSONHandler(w, options)}, nil
	}
	return nil, fmt.Errorf("unknown format %q: must be text or json", format)
}

type spanHandler struct{ slog.Handler }

func (h spanHandler) Handle(ctx context.Context, r slog.Record) error {
	if span := trace.SpanContextFromContext(ctx); span.IsValid() {
		r = r.Clone()
		r.AddAttrs(slog.String(keyTraceID, span.TraceID().String()), slog.String(keySpanID, span.SpanID().String()))
	}
	return h.Handler.Handle(ctx, r)
}

func (h spanHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return spanHandler{h.Handler.WithAttrs(attrs)}
}

func (h spanHandler) WithGroup(name string) slog.Handler {
	return spanHandler{h.Handler.WithGroup(name)}
}
