package addon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/sdk/activity"

	"example.com/fairlead/activities/outcome"
	"example.com/fairlead/api/addons/approve"
	"example.com/fairlead/temporal/wire"
)

// defaultRequester is recorded as the approver if the Temporal client that requested the sync is unknown.
const defaultRequester = "temporal"

// AskForSync approves the pending plan. The approval is stored on the Addon, so it outlives the workflow that
// received the request.
func (a *Activities) AskForSync(ctx context.Context, in wire.SyncInput) error {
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
		return fmt.Errorf("%w: %w", outcome.ErrPermanent, err)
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
