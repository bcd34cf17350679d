package heartbeat

import (
	"context"
	"fmt"
	"sync"
	"time"

	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/interceptor"
)

// This file measures how far a worker's clock is from Temporal's. The times in an activity's input and information are
// on Temporal's clock, so the activity must convert them before it compares them with its own.
//
// Temporal stamps each attempt with its start, and the worker receives the attempt at once. The difference between the
// two clocks at that moment is the skew. A task that arrives late, as after a freeze of the worker, adds its delay. The
// result is therefore an upper bound: Temporal's clock is never earlier than Since assumes, apart from the tolerance.

const (
	// tolerance is the difference below which the clocks count as equal, because delivering a task takes time too.
	tolerance = 2 * time.Second
	// harmful is the skew that is reported. Temporal's SDK compares the clocks for some timeouts, the shortest of which
	// is a minute, and a heartbeat from a clock that is 25 s behind counts as missed.
	harmful = 15 * time.Second
)

type contextKey struct{}

// Skew returns how far the worker's clock is ahead of Temporal's for the attempt of ctx, or 0 outside an attempt.
func Skew(ctx context.Context) time.Duration {
	ahead, _ := ctx.Value(contextKey{}).(time.Duration)

	return ahead
}

// WithSkew returns a context for which Skew returns ahead.
func WithSkew(ctx context.Context, ahead time.Duration) context.Context {
	return context.WithValue(ctx, contextKey{}, ahead)
}

// Since is time.Since for a time on Temporal's clock.
func Since(ctx context.Context, t time.Time) time.Duration { return time.Since(LocalTime(ctx, t)) }

// LocalTime converts a time on Temporal's clock to the worker's. The zero time stays zero.
func LocalTime(ctx context.Context, t time.Time) time.Time {
	if t.IsZero() {
		return t
	}

	return t.Add(Skew(ctx))
}

// SkewMeter is the interceptor that measures the skew of each attempt. Its zero value is ready, and it is safe for
// concurrent use.
type SkewMeter struct {
	interceptor.WorkerInterceptorBase

	mu sync.Mutex
	// ahead is the latest measurement. harmfulSince is when the current series of harmful ones began, or zero.
	ahead        time.Duration
	harmfulSince time.Time
	confirmed    bool
}

// Warning describes a harmful skew, or returns "".
func (m *SkewMeter) Warning() string {
	m.mu.Lock()
	defer m.mu.Unlock()

	if !m.confirmed {
		return ""
	}

	direction := "ahead of"
	if m.ahead < 0 {
		direction = "behind"
	}

	return fmt.Sprintf("its clock is %s %s Temporal's, so steps can time out early or late", m.ahead.Abs().Round(time.Second), direction)
}

// InterceptActivity implements interceptor.WorkerInterceptor.
func (m *SkewMeter) InterceptActivity(_ context.Context, next interceptor.ActivityInboundInterceptor) interceptor.ActivityInboundInterceptor {
	return &measuring{ActivityInboundInterceptorBase: interceptor.ActivityInboundInterceptorBase{Next: next}, meter: m}
}

// Record stores that the worker's clock, which read now, was ahead of Temporal's.
func (m *SkewMeter) Record(now time.Time, ahead time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.ahead = ahead

	switch {
	case ahead.Abs() < harmful:
		m.harmfulSince = time.Time{}
	case m.harmfulSince.IsZero():
		m.harmfulSince = now
	}

	// The tasks that waited for a frozen worker arrive together, whereas a skew also shows in later ones.
	m.confirmed = !m.harmfulSince.IsZero() && now.Sub(m.harmfulSince) >= tolerance
}

type measuring struct {
	interceptor.ActivityInboundInterceptorBase

	meter *SkewMeter
}

func (m *measuring) ExecuteActivity(ctx context.Context, in *interceptor.ExecuteActivityInput) (any, error) {
	info := activity.GetInfo(ctx)
	if info.IsLocalActivity { // the worker itself has stamped its start
		return m.Next.ExecuteActivity(ctx, in)
	}

	now := time.Now()
	ahead := now.Sub(info.StartedTime)
	m.meter.Record(now, ahead)

	if ahead.Abs() >= tolerance {
		ctx = WithSkew(ctx, ahead)
	}

	return m.Next.ExecuteActivity(ctx, in)
}
