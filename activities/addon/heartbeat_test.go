package addon

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/converter"
	"go.temporal.io/sdk/testsuite"
)

func TestHeartbeatCarriesTheLatestProgress(t *testing.T) {
	env := (&testsuite.WorkflowTestSuite{}).NewTestActivityEnvironment()
	received := make(chan struct{})
	markReceived := sync.OnceFunc(func() { close(received) })
	env.SetOnActivityHeartbeatListener(func(_ *activity.Info, details converter.EncodedValues) {
		var progress string
		if err := details.Get(&progress); err != nil {
			t.Error(err)
		}
		if progress == "second" {
			markReceived()
		}
	})
	// The activity waits for the heartbeat to arrive, because the SDK throttles heartbeats and drops a pending
	// one when the activity succeeds.
	env.RegisterActivityWithOptions(func(ctx context.Context) error {
		report, stop := heartbeatEvery(ctx, 100*time.Millisecond)
		defer stop()
		report("first")
		report("second")
		select {
		case <-received:
			return nil
		case <-time.After(2 * time.Minute):
			return errors.New("no heartbeat carried the latest progress")
		}
	}, activity.RegisterOptions{Name: "work"})
	if _, err := env.ExecuteActivity("work"); err != nil {
		t.Fatal(err)
	}
}

func TestRecordedProgressIsNotThrottled(t *testing.T) {
	// The test environment ignores the worker's throttle interval, and uses the SDK's default.
	const throttle = 30 * time.Second

	synctest.Test(t, func(t *testing.T) {
		var progress string

		env := (&testsuite.WorkflowTestSuite{}).NewTestActivityEnvironment()
		env.SetOnActivityHeartbeatListener(func(_ *activity.Info, details converter.EncodedValues) {
			if err := details.Get(&progress); err != nil {
				t.Error(err)
			}
		})

		// The SDK drops a throttled heartbeat when the activity succeeds, as a killed worker would.
		env.RegisterActivityWithOptions(func(ctx context.Context) error {
			started := time.Now()

			activity.RecordHeartbeat(ctx, "started")
			time.Sleep(throttle - PulseEvery)
			recordProgress(ctx, "about to write", started)

			return nil
		}, activity.RegisterOptions{Name: "work"})

		if _, err := env.ExecuteActivity("work"); err != nil || progress != "about to write" {
			t.Errorf("progress, error = %q, %v; want the second heartbeat", progress, err)
		}
	})
}
