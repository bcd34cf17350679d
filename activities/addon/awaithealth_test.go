package addon_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/testsuite"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.com/fairlead/activities/outcome"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

func TestAwaitHealthReturnsWhenHealthChanges(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, operator)
	_, done := w.syncOnce()
	if done.Health.Status != "Progressing" {
		t.Fatalf("applied %+v", done)
	}
	in := wire.AddonSettleInput{Addon: w.ref, Inventory: done.Inventory, Told: done.Health}
	_, err := w.AwaitHealth(t.Context(), in)
	var notYet *outcome.NotYet
	if !errors.As(err, &notYet) || notYet.After < time.Second || notYet.After > time.Minute {
		t.Fatalf("the same health: %v", err)
	}
	w.must(w.admin.Delete(t.Context(), w.live(operator)))
	got, err := w.AwaitHealth(t.Context(), in)
	w.must(err)
	want := wire.AddonHealth{Status: "Missing", Message: "Deployment " + w.ns + "/operator: does not exist"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("health (-want +got):\n%s", diff)
	}
}

// A changed message is reported once, after a delay, and with secrets masked.
func TestAwaitHealthReportsNewMessageAfterDelay(t *testing.T) {
	w := newWorld(t, addons.AddonSpec{}, operator)
	w.source.secrets = [][]byte{[]byte(canary)}
	_, done := w.syncOnce()
	live := w.live(operator)
	live.Object["status"] = map[string]any{"observedGeneration": live.GetGeneration(), "conditions": []any{map[string]any{
		"type": "ReplicaFailure", "status": "True", "reason": "FailedCreate", "message": "no quota for " + canary,
	}}}
	w.must(w.admin.Status().Update(t.Context(), live))
	in := wire.AddonSettleInput{Addon: w.ref, Inventory: done.Inventory, Told: done.Health}
	synced := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	w.status(func(s *addons.AddonStatus) { s.LastSynced = &metav1.Time{Time: synced} })
	attempts := 0
	await := func(after time.Duration) (now wire.AddonHealth, err error) {
		w.Now = func() time.Time { return synced.Add(after) }
		env := (&testsuite.WorkflowTestSuite{}).NewTestWorkflowEnvironment()
		env.SetTestTimeout(time.Minute)
		env.SetWorkerOptions(worker.Options{DeadlockDetectionTimeout: time.Minute})
		attempts = 0
		env.RegisterActivityWithOptions(func(ctx context.Context, in wire.AddonSettleInput) (wire.AddonHealth, error) {
			attempts++
			return w.AwaitHealth(ctx, in)
		}, activity.RegisterOptions{Name: wire.ActivityAddonSettle})
		env.ExecuteWorkflow(func(ctx workflow.Context) (now wire.AddonHealth, err error) {
			ctx = workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
				StartToCloseTimeout: time.Minute, RetryPolicy: &temporal.RetryPolicy{MaximumAttempts: 3},
			})
			return now, workflow.ExecuteActivity(ctx, wire.ActivityAddonSettle, in).Get(ctx, &now)
		})
		if err = env.GetWorkflowError(); err == nil {
			err = env.GetWorkflowResult(&now)
		}
		return now, err
	}
	if now, err := await(8 * time.Second); err == nil {
		t.Errorf("reported too soon after the sync: %+v", now)
	}
	now, err := await(20 * time.Second)
	w.must(err)
	if now.Status != "Progressing" || !strings.HasSuffix(now.Message, "no quota for <secret>") || attempts != 2 {
		t.Errorf("after %d attempts: %+v", attempts, now)
	}
	in.Told = now
	if now, err := await(time.Hour); err == nil || attempts != 3 {
		t.Errorf("the same health was reported again: %+v", now)
	}
	for after, pause := range map[time.Duration]time.Duration{
		-time.Hour:      time.Second, // a clock that is behind
		8 * time.Second: 8 * time.Second, time.Hour: time.Minute,
	} {
		w.Now = func() time.Time { return synced.Add(after) }
		_, err := w.AwaitHealth(t.Context(), in)
		var notYet *outcome.NotYet
		if !errors.As(err, &notYet) || notYet.After != pause {
			t.Errorf("after %s: %v, want a retry after %s", after, err, pause)
		}
	}
}
