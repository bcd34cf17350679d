package addon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/sdk/activity"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"example.com/fairlead/activities/events"
	"example.com/fairlead/activities/outcome"
	"example.com/fairlead/api/addons/approve"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

// defaultRequester is recorded as the approver if the Temporal client that requested the sync is unknown.
const defaultRequester = "temporal"

// Reasons of the Events about a sync signal or update.
const (
	eventSyncRefused = "SyncRefused"
	eventUnknownKeys = "SyncUnknownKeys"
)

// AskForSync approves the pending plan. The approval is stored on the Addon, so it outlives the workflow that
// received the request. A signal has no reply, so a refusal and unknown keys are reported in Events.
func (a *Activities) AskForSync(ctx context.Context, in wire.SyncInput) error {
	o := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: in.Addon.Name, UID: types.UID(in.Addon.UID)}}
	if in.Unknown != "" {
		a.Events.Tell(o, events.Warning(eventUnknownKeys, "a sync request has unknown keys: "+in.Unknown+"; the keys are plan and who"))
	}

	err := a.approvePlan(ctx, in)
	if errors.Is(err, outcome.ErrPermanent) || errors.Is(err, approve.ErrDeleting) {
		a.Events.Tell(o, events.Warning(eventSyncRefused, err.Error()))
	}

	return err
}

func (a *Activities) approvePlan(ctx context.Context, in wire.SyncInput) error {
	if in.Refusal != "" {
		return permanent{fmt.Errorf("request a sync of add-on %s: %s", in.Addon, in.Refusal)}
	}

	who := in.Who
	if who == "" {
		who = cmp.Or(requester(ctx), defaultRequester)
	}
	r := approve.Request{Plan: in.Plan, Who: who}
	_, err := approve.Ask(ctx, a.Client, in.Addon.Name, in.Addon.UID, r)
	switch {
	case errors.Is(err, approve.ErrGone), errors.Is(err, approve.ErrDeleting):
		return fmt.Errorf("%w: %w", outcome.ErrSuperseded, err)
	case errors.Is(err, approve.ErrNothing), errors.Is(err, approve.ErrOther), errors.Is(err, approve.ErrSuspended): // the request is invalid
		return permanent{err}
	}
	return err
}

// requester returns the identity of the Temporal client that requested a sync from this activity's workflow. It
// returns "" if the history of the current run cannot be read, has no such request, or has requests from
// several clients.
func requester(ctx context.Context) string {
	if !activity.IsActivity(ctx) {
		return ""
	}
	run := activity.GetInfo(ctx).WorkflowExecution
	history := activity.GetClient(ctx).GetWorkflowHistory(ctx, run.ID, run.RunID, false, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT)
	var who []string
	for history.HasNext() {
		event, err := history.Next()
		if err != nil {
			return ""
		}
		if s := event.GetWorkflowExecutionSignaledEventAttributes(); s.GetSignalName() == wire.SignalSync {
			who = append(who, s.GetIdentity())
		}
		if u := event.GetWorkflowExecutionUpdateAcceptedEventAttributes(); u != nil { // the only Temporal Update that the workflow accepts is a sync request
			who = append(who, u.GetAcceptedRequest().GetMeta().GetIdentity())
		}
	}
	if who = slices.Compact(who); len(who) != 1 {
		return ""
	}
	return who[0]
}
