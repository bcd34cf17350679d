package worker_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	temporalclient "go.temporal.io/sdk/client"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

func TestBadMessagesChangeNothing(t *testing.T) {
	t.Parallel()
	sendBadMessages(t, 1, 12)
}

// sendBadMessages sends malformed messages, and then approvals of unknown plans from
// concurrent senders.
func sendBadMessages(t *testing.T, senders, approvals int) {
	w := newAddonWorld(t)
	w.run()
	r := racer{w, nil, w.create(configMapManifest("shop", "blue"), func(o *addons.Addon) { o.Spec.ManualSync = true })}
	before := r.await(r.o, "a plan is pending", awaitingApproval)
	id := wire.AddonID(addonRef(r.o))
	send := func(signal string, arg any) {
		if err := r.temporal.SignalWorkflow(t.Context(), id, "", signal, arg); err != nil {
			t.Error(err)
		}
	}
	for _, payload := range []any{
		"text", 7, []int{1}, map[string]int{"plan": 1}, []byte{0, 1, 2}, wire.SyncInput{Plan: "another"}, wire.SyncInput{Plan: strings.Repeat("x", 1<<20)},
		wire.SyncInput{Plan: before.Status.Plan.Hash + " "},
	} {
		send(wire.SignalSync, payload)
		send(wire.SignalChanged, payload)
		send("unknown", payload)
	}
	var group sync.WaitGroup
	for i := range senders {
		group.Go(func() {
			for j := range approvals {
				send(wire.SignalSync, wire.SyncInput{Plan: fmt.Sprint("plan ", i, " ", j)})
				send(wire.SignalChanged, nil)
			}
		})
	}
	group.Wait()
	for name, arg := range map[string]any{"unknown": nil, wire.UpdateSync: "text"} {
		update, err := r.temporal.UpdateWorkflow(t.Context(), temporalclient.UpdateWorkflowOptions{
			WorkflowID: id, UpdateName: name, Args: []any{arg}, WaitForStage: temporalclient.WorkflowUpdateStageCompleted,
		})
		if err == nil {
			err = update.Get(t.Context(), nil)
		}
		if err == nil {
			t.Errorf("the update %s with %v was accepted", name, arg)
		}
	}
	r.must(r.live.Get(t.Context(), client.ObjectKeyFromObject(r.o), r.o))
	if r.o.Status.Plan.Hash != before.Status.Plan.Hash || r.o.Spec.Approve != "" || r.configMap(r.o, "shop").Name != "" {
		t.Errorf("the Addon is %+v, and its ConfigMap %v", r.o, r.configMap(r.o, "shop"))
	}
	r.approve()
	if got := r.configMap(r.o, "shop").Data["color"]; got != "blue" {
		t.Errorf("its object is %q after the approval, want blue", got)
	}
	eventually.Until(t, "the workflow has continued as new", func() bool {
		now, err := r.temporal.DescribeWorkflow(t.Context(), id, "")
		return err == nil && now.RawResponse.WorkflowExecutionInfo.HistoryLength < 20
	})
}

// TestSyncHistoryRecordsTemporalRequester checks that the history records the Temporal client's identity,
// as unverified.
func TestSyncHistoryRecordsTemporalRequester(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	w.run()
	user := localtest.TemporalClient(t, func(o *temporalclient.Options) { o.Namespace, o.Identity = w.namespace, "carol@desk" })

	cases := map[string]func(id string, plan wire.SyncInput) error{
		"by signal": func(id string, plan wire.SyncInput) error {
			return user.SignalWorkflow(t.Context(), id, "", wire.SignalSync, plan)
		},
		"by update": func(id string, plan wire.SyncInput) error {
			_, err := user.UpdateWorkflow(t.Context(), temporalclient.UpdateWorkflowOptions{
				WorkflowID: id, UpdateName: wire.UpdateSync, Args: []any{plan}, WaitForStage: temporalclient.WorkflowUpdateStageCompleted,
			})
			return err
		},
	}
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		request := cases[name]
		t.Run(name, func(t *testing.T) {
			o := w.create(configMapManifest("shop", "blue"), func(o *addons.Addon) { o.Spec.ManualSync = true })
			plan := w.await(o, "a plan is pending", awaitingApproval).Status.Plan.Hash
			w.must(request(wire.AddonID(addonRef(o)), wire.SyncInput{Plan: plan}))
			w.wake(o)
			history := w.await(o, "it is synced", synced).Status.History
			if len(history) != 1 || history[0].Who != "carol@desk" || history[0].Verified {
				t.Errorf("the history is %+v", history)
			}
		})
	}
}

func TestChangeThatTheDryRunRefusesIsAFailedOperation(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	w.run()
	o := w.create(configMapManifest("shop", "blue"))
	id := wire.AddonID(addonRef(o))
	w.await(o, "it is synced", synced)
	w.awaitIdle(o)

	w.source.set(o.Name, configMapManifest("shop", "blue, not/a/key: x"))
	w.wake(o)
	localtest.ExpectOperations(t, w.temporal, id, "sync Completed, sync Failed")
	w.awaitIdle(o)

	w.source.set(o.Name, configMapManifest("shop", "red"))
	w.must(w.temporal.SignalWorkflow(t.Context(), id, "", wire.SignalSync, nil))

	if after := w.await(o, "it is synced again", synced); after.Annotations[addons.AnnotationRefresh] == "" {
		t.Error("the signal did not request the retry")
	}
}
