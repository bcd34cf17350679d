package fetch

import (
	"context"
	"time"
)

type notBeforeKey struct{}

// WithNotBefore returns a context whose fetches use no cached response that was requested before t.
func WithNotBefore(ctx context.Context, t time.Time) context.Context {
	return context.WithValue(ctx, notBeforeKey{}, t)
}

// NotBefore returns the time of WithNotBefore, or the zero time.
func NotBefore(ctx context.Context) time.Time {
	t, _ := ctx.Value(notBeforeKey{}).(time.Time)

	return t
}
