package operation

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/internal/loop"
)

// resultTimeout is how long a parent waits for the result of a child that no longer accepts signals. A parent that
// was reset in Temporal may never get that result.
const resultTimeout = 30 * time.Second

// A parent cannot continue as new without canceling its child, so it waits until it nears one of Temporal's limits for a
// run: 10,000 signals, 51,200 events and 50 MiB. The child's history grows a little faster.
const (
	maxSignals      = 9_500
	maxEvents       = 35_000
	maxHistoryBytes = 35 << 20
)

// Child is the parent's side of one operation.
type Child[Run, Signal any] struct {
	ID string
	// Attributes are search attributes for the child, besides the object's name.
	Attributes []temporal.SearchAttributeUpdate
	// Listen adds the parent's signal handlers to a selector. They append to Signals.
	Listen func(workflow.Selector)
	// AfterEvent, if set, is called after each event that the parent handles. It may block.
	AfterEvent func()
	// Show displays the child's progress on the parent.
	Show func(Progress)
	// Brief omits the call of Show at the start, which costs a write to Temporal's visibility store.
	Brief bool

	// Signals are to be forwarded. After Execute, it holds those that the returned state does not reflect.
	Signals []Signal
	// Interrupted is set by Execute if the child ended without a result. It is a message for the status. Failed is
	// set too, unless a user canceled or terminated the child.
	Interrupted string
	Failed      bool
}

// Execute runs the operation, and returns what it handed back. It returns nil if the state was lost or ctx is canceled.
func (c *Child[Run, Signal]) Execute(ctx workflow.Context, in Handover[Run]) *Handover[Run] {
	running, cancel := workflow.WithCancel(ctx)
	defer cancel()

	in.ID = c.ID
	workflow.SetCurrentDetails(ctx, append(in.Facts, "running: "+c.ID).Markdown())
	future := workflow.ExecuteChildWorkflow(workflow.WithChildOptions(running, c.options(ctx, in.Record)), in.Type, in)

	if !c.Brief {
		c.Show(in.Reported)
	}

	if err := future.GetChildWorkflowExecution().Get(ctx, nil); err != nil {
		c.notStarted(ctx, err)

		return nil
	}

	c.relay(running, future)

	if !future.IsReady() {
		return nil
	}

	out := c.result(ctx, future)
	if out != nil {
		c.Signals = c.Signals[min(out.Received, len(c.Signals)):]
	}

	return out
}

// Overtaken handles a status that is ahead of the workflow's state, and names the operation `writer`. A child outlives
// the reset of its parent, so two workflows may be acting on the object. op is nil in a parent, which cancels the writer.
// A child gives way, unless it wrote the status itself, in a workflow task that was lost.
func Overtaken(ctx workflow.Context, op *Record, writer, uid string) {
	switch {
	case op != nil:
		op.Displaced = writer != op.ID
	case strings.HasSuffix(writer, fmt.Sprintf("-%.8s", uid)): // a restored status names another object's operation
		cancelByID(ctx, writer)
	}
}

// notStarted handles the failure to start the child.
func (c *Child[Run, Signal]) notStarted(ctx workflow.Context, err error) {
	// If an earlier run of the parent has used the ID, the state is outdated.
	_, duplicate := errors.AsType[*temporal.ChildWorkflowExecutionAlreadyStartedError](err)
	if duplicate || ctx.Err() != nil {
		cancelByID(ctx, c.ID)
	} else {
		c.fail("could not be started", err)
	}
}

func (c *Child[Run, Signal]) fail(how string, err error) {
	c.Failed = true
	c.Interrupted = fmt.Sprintf("workflow %s %s: %s", c.ID, how, wire.Summary(cmp.Or(errors.Unwrap(err), err).Error()))
}

func cancelByID(ctx workflow.Context, id string) {
	_ = workflow.RequestCancelExternalWorkflow(ctx, id, "").Get(ctx, nil) // usually, the workflow has closed already
}

func (c *Child[Run, Signal]) options(ctx workflow.Context, op Record) workflow.ChildWorkflowOptions {
	var attributes []temporal.SearchAttributeUpdate

	for _, key := range []temporal.SearchAttributeKeyKeyword{wire.KeyKubeNamespace, wire.KeyKubeName} {
		if value, ok := workflow.GetTypedSearchAttributes(ctx).GetKeyword(key); ok {
			attributes = append(attributes, key.ValueSet(value))
		}
	}

	// A parent without attributes runs in a namespace that has not registered them.
	if len(attributes) > 0 {
		attributes = append(attributes, c.Attributes...)
	}

	return workflow.ChildWorkflowOptions{
		WorkflowID:            c.ID,
		WorkflowIDReusePolicy: enumspb.WORKFLOW_ID_REUSE_POLICY_REJECT_DUPLICATE,
		ParentClosePolicy:     enumspb.PARENT_CLOSE_POLICY_REQUEST_CANCEL,
		StaticSummary:         wire.Summary(escape(op.Summary)),
		StaticDetails:         op.Facts.Markdown(),
		TypedSearchAttributes: temporal.NewSearchAttributes(attributes...),
	}
}

// relay forwards signals until the child closes. It gives up if ctx is canceled, or if the parent must continue as new.
func (c *Child[Run, Signal]) relay(ctx workflow.Context, child workflow.ChildWorkflowFuture) {
	selector := workflow.NewSelector(ctx).
		AddFuture(child, func(workflow.Future) {}).
		AddReceive(ctx.Done(), func(workflow.ReceiveChannel, bool) {}).
		AddReceive(workflow.GetSignalChannel(ctx, signalProgress), func(reports workflow.ReceiveChannel, _ bool) {
			var progress Progress
			if reports.ReceiveAsync(&progress) {
				c.Show(progress)
			}
		})
	c.Listen(selector)

	// This is an upper bound of the run's signals.
	signals := workflow.GetInfo(ctx).GetCurrentHistoryLength()

	for sent := 0; !child.IsReady() && ctx.Err() == nil && !c.mustContinueAsNew(ctx, signals); {
		// Handle everything that has arrived first, so that a burst is forwarded as one signal.
		if sent == len(c.Signals) || selector.HasPending() {
			selector.Select(ctx)

			signals++

			if c.AfterEvent != nil {
				c.AfterEvent()
			}

			continue
		}

		// Waiting for each delivery keeps the signals in order, which Record.Received relies on.
		if err := child.SignalChildWorkflow(ctx, signalForwarded, c.Signals[sent:]).Get(ctx, nil); err != nil {
			_, _ = workflow.AwaitWithTimeout(ctx, resultTimeout, child.IsReady) // the caller checks the future

			break
		}

		sent = len(c.Signals)
	}

	// An unread report would be taken for one of the next operation.
	for reports := workflow.GetSignalChannel(ctx, signalProgress); reports.Len() > 0; {
		reports.ReceiveAsync(nil)
	}
}

func (c *Child[Run, Signal]) mustContinueAsNew(ctx workflow.Context, signals int) bool {
	info := workflow.GetInfo(ctx)
	nearsLimit := signals > maxSignals || info.GetCurrentHistoryLength() > maxEvents || info.GetCurrentHistorySize() > maxHistoryBytes

	return loop.HistoryFull(ctx) && nearsLimit
}

// result returns what a closed child handed back, or nil.
func (c *Child[Run, Signal]) result(ctx workflow.Context, child workflow.Future) *Handover[Run] {
	var (
		out      Handover[Run]
		failed   *temporal.ApplicationError
		canceled *temporal.CanceledError
	)

	err := child.Get(ctx, &out)
	how := "terminated"

	switch {
	case errors.As(err, &failed) && failed.Type() == failureType:
		err = failed.Details(&out)
	case errors.As(err, &canceled):
		err = canceled.Details(&out)
		how = "canceled"
	}

	switch {
	case err == nil:
		return &out
	case canceled != nil, temporal.IsTerminatedError(err):
		c.Interrupted = fmt.Sprintf("workflow %s was %s in Temporal", c.ID, how)
	default:
		c.fail("failed", err)
	}

	return nil
}
