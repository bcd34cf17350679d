package render_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// catPool returns a pool whose children use no CPU time, and a function that sets its time limit.
func catPool(t *testing.T) (*isolate.Pool, func(time.Duration)) {
	var timeout atomic.Int64

	timeout.Store(int64(time.Hour))

	pool := &isolate.Pool{Command: []string{"/bin/cat"}, Limits: func() isolate.Limits {
		l := isolate.ChartLimits()
		l.Timeout = time.Duration(timeout.Load())

		return l
	}}
	t.Cleanup(pool.Close)

	return pool, func(d time.Duration) { timeout.Store(int64(d)) }
}

// endless is a task whose time counts as work.
func endless(ctx context.Context, p *isolate.Process) error {
	p.Waiting.Store(true)
	<-ctx.Done()

	return ctx.Err()
}

// startEndless returns once n endless tasks have begun, and only `remain` of them still have a child.
func startEndless(ctx context.Context, t *testing.T, pool *isolate.Pool, n, remain int) {
	t.Helper()

	var (
		group sync.WaitGroup
		begun atomic.Int64
	)

	t.Cleanup(group.Wait)

	for range n {
		group.Go(func() {
			_ = pool.Run(isolate.WhileLong(ctx, sync.OnceFunc(func() { begun.Add(1) })), "endless", endless)
		})
	}

	eventually.Until(t, "only the long slots are in use", func() bool { return begun.Load() == int64(n) && len(children(t)) == remain })
}

func TestLongTasksFreeTheQuickSlots(t *testing.T) {
	pool, _ := catPool(t)
	startEndless(t.Context(), t, pool, 6, 4)

	if err := pool.Run(t.Context(), "quick", func(context.Context, *isolate.Process) error { return nil }); err != nil {
		t.Error(err)
	}
}

func TestFailingAddonsShareOneLongSlot(t *testing.T) {
	pool, setTimeout := catPool(t)
	ctx := isolate.Failing(t.Context())

	setTimeout(time.Millisecond)

	first := pool.Run(ctx, "runaway", endless)
	if !errors.Is(first, isolate.ErrTime) {
		t.Fatalf("error = %v, want ErrTime", first)
	}

	setTimeout(time.Hour)
	startEndless(ctx, t, pool, 2, 1)

	if err := pool.Run(ctx, "runaway", endless); !errors.Is(err, first) {
		t.Errorf("error = %v, want the earlier one without a wait", err)
	}

	if err := pool.Run(ctx, "fixed", func(context.Context, *isolate.Process) error { return nil }); err != nil {
		t.Error(err)
	}
}
