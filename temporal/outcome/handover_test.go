package outcome_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

var errTimedOut = errors.New("timed out")

// waitFor returns work that waits until its timeout.
func waitFor(name string, timeout time.Duration) func(context.Context) error {
	return func(ctx context.Context) error {
		since, done := outcome.BeginWait(ctx, name)
		defer done()

		select {
		case <-ctx.Done():
		case <-time.After(time.Until(since.Add(timeout))):
		}

		return errTimedOut
	}
}

func stopsAfter(delay time.Duration) <-chan struct{} {
	stopping := make(chan struct{})
	time.AfterFunc(delay, func() { close(stopping) })

	return stopping
}

func TestAWaitRetainsItsDeadlineOnTheNextWorker(t *testing.T) {
	for next, want := range map[string]time.Duration{"deletion": time.Minute, "another wait": 101 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			err := outcome.RunWithHandover(t.Context(), stopsAfter(40*time.Second), wire.StillWaiting{}, waitFor("deletion", time.Minute))

			waiting, ok := errors.AsType[*wire.StillWaiting](err)
			if !ok {
				t.Fatalf("error = %v, want StillWaiting", err)
			}

			err = outcome.RunWithHandover(t.Context(), nil, *waiting, waitFor(next, time.Minute))
			if took := time.Since(start); !errors.Is(err, errTimedOut) || took != want {
				t.Errorf("%s: got %v after %s, want a timeout after %s", next, err, took, want)
			}
		})
	}
}

func TestAStoppingWorkerFinishesOtherWork(t *testing.T) {
	for name, work := range map[string]func(context.Context) error{
		"a brief wait":     waitFor("deletion", 500*time.Millisecond),
		"a prevented wait": func(ctx context.Context) error { return waitFor("deletion", time.Minute)(outcome.PreventHandover(ctx)) },
		"work after a wait": func(ctx context.Context) error {
			err := waitFor("deletion", 500*time.Millisecond)(ctx)
			time.Sleep(time.Minute)

			return err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			if err := outcome.RunWithHandover(t.Context(), stopsAfter(time.Millisecond), wire.StillWaiting{}, work); !errors.Is(err, errTimedOut) {
				t.Errorf("%s: error = %v, want its own result", name, err)
			}
		})
	}
}
