package addon

import (
	"context"
	"errors"
	"sync"
	"testing"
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
