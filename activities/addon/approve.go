package addon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	commonpb "go.temporal.io/api/common/v1"
	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/converter"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"example.com/fairlead/activities/events"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// defaultRequester is recorded as the approver if the Temporal client that requested the sync is unknown.
const defaultRequester = "temporal"

// Reasons of the Events about a sync signal or update.
const (
	// eventSyncRefused means that a sync signal, an update or spec.syncRequest approved nothing. The message gives the cause.
	eventSyncRefused = "SyncRefused"
	// eventSyncAnswered reports what a sync signal or update without a hash has found in git.
	eventSyncAnswered = "SyncAnswered"
	// eventUnknownKeys means that a sync signal or update has keys that Fairlead does not know.
	eventUnknownKeys = "SyncUnknownKeys"
)

var errRepeated = errors.New("it was sent before the workflow was reset; review the plan, and send it again")

// AskForSync reads git if in.Fetches is set, and approves the pending plan or retries a failed add-on. The request is
// stored on the Addon, so it outlives the workflow. A signal has no reply, so Events report the answer to a fetch, a
// refusal and unknown keys.
func (a *Activities) AskForSync(ctx context.Context, in wire.SyncInput) (answer string, err error) {
	o := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: in.Addon.Name, UID: types.UID(in.Addon.UID)}}
	if in.Unknown != "" {
		a.Events.Record("", o, events.Warning(eventUnknownKeys, "a sync request has unknown keys: "+in.Unknown+"; the keys are plan, who, approve and dryRun"))
	}

	answer, err = a.answerSync(ctx, in)

	switch {
	case errors.Is(err, request.ErrGone), errors.Is(err, request.ErrDeleting):
		err = fmt.Errorf("%w: %w", outcome.ErrSuperseded, err)
	case errors.Is(err, request.ErrNoPlan), errors.Is(err, request.ErrOtherPlan), errors.Is(err, request.ErrSuspended), errors.Is(err, request.ErrHashRequired): // the request is invalid
		err = permanent{err}
	case err == nil && in.Fetches:
		a.Events.Record("", o, events.Normal(eventSyncAnswered, answer))
	}

	if errors.Is(err, outcome.ErrPermanent) || errors.Is(err, request.ErrDeleting) {
		a.Events.Record("", o, events.Warning(eventSyncRefused, err.Error()))
	}

	return answer, err
}

func (a *Activities) answerSync(ctx context.Context, in wire.SyncInput) (string, error) {
	if in.Refusal != "" {
		return "", permanent{fmt.Errorf("request a sync of add-on %s: %s", in.Addon, in.Refusal)}
	}

	sender, err := senderOf(ctx, in)
	if err != nil {
		return "", fmt.Errorf("request a sync of add-on %s: %w", in.Addon, err)
	}

	answer := "approved plan " + in.Plan + " of add-on " + in.Addon.Name

	if in.Fetches {
		found, err := request.Fetch(ctx, a.Client, a.Waiter, in.Addon.Name, in.Addon.UID)
		if err != nil {
			return "", err
		}

		// Only the plan that waited when the request arrived may be approved.
		if found.Plan() != in.Plan {
			return answerOf(found)
		}

		if found.Problem != "" {
			answer += ", which may not match git: " + found.Problem
		}
	}

	_, err = request.Approve(ctx, a.Client, in.Addon.Name, in.Addon.UID, request.Approval{Plan: in.Plan, Unnamed: in.Unnamed, Who: cmp.Or(in.Who, sender, defaultRequester)})
	if in.Plan == wire.NoPlan {
		answer = "requested a retry of add-on " + in.Addon.Name
	}

	return answer, err
}

func answerOf(found request.Fetched) (string, error) {
	answer, err := found.Answer()
	if err != nil {
		return "", permanent{err}
	}

	return answer, nil
}

// senderOf returns the identity of the Temporal client that sent a request to this activity's workflow. It returns "" if
// the current run has no such request, or has it from several clients.
//
// A reset delivers old signals and updates again, when another plan may be waiting. So after a reset, senderOf returns
// errRepeated unless the request was sent since.
func senderOf(ctx context.Context, in wire.SyncInput) (string, error) {
	if !activity.IsActivity(ctx) {
		return "", nil
	}

	var (
		senders          []string
		reset, repeating bool
	)

	run := activity.GetInfo(ctx).WorkflowExecution

	history := activity.GetClient(ctx).GetWorkflowHistory(ctx, run.ID, run.RunID, false, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT)
	for history.HasNext() {
		event, err := history.Next()
		if err != nil {
			return "", fmt.Errorf("read the workflow's history: %w", err)
		}

		signal := event.GetWorkflowExecutionSignaledEventAttributes()
		// The event of a repeated update has no request. That is in an earlier event, which only a reset writes.
		update := event.GetWorkflowExecutionUpdateAcceptedEventAttributes().GetAcceptedRequest()

		switch {
		case event.GetWorkflowTaskFailedEventAttributes().GetCause() == enumspb.WORKFLOW_TASK_FAILED_CAUSE_RESET_WORKFLOW:
			senders = nil
			reset = true
			repeating = true
		case repeating: // the repeated events precede the next workflow task
			repeating = event.GetEventType() != enumspb.EVENT_TYPE_WORKFLOW_TASK_SCHEDULED
		case signal.GetSignalName() == wire.SignalSync && isRequestFor(signal.GetInput(), in):
			senders = append(senders, signal.GetIdentity())
		case update != nil && isRequestFor(update.GetInput().GetArgs(), in):
			senders = append(senders, update.GetMeta().GetIdentity())
		}
	}

	switch {
	case reset && len(senders) == 0:
		return "", permanent{errRepeated}
	case len(slices.Compact(senders)) == 1:
		return senders[0], nil
	}

	return "", nil
}

// isRequestFor reports whether the workflow could have derived `in` from the arguments of a signal or an update.
func isRequestFor(args *commonpb.Payloads, in wire.SyncInput) bool {
	var sent wire.SyncInput

	if all := args.GetPayloads(); len(all) > 0 {
		sent = wire.ParseSync(converter.NewRawValue(all[0]))
	}

	return sent.Refusal == "" && sent.Who == in.Who && cmp.Or(sent.Plan, in.Plan) == in.Plan
}
