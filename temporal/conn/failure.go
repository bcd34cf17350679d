package conn

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/interceptor"
	"go.temporal.io/sdk/temporal"

	"example.com/fairlead/temporal/heartbeat"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

const maxBackOff = 5 * time.Minute

// Class describes an activity error to the workflow.
type Class struct {
	// Type is one of the wire.Failure constants.
	Type         string
	NonRetryable bool
	// After is the delay before the next attempt. If it is zero, the retry policy sets the delay.
	After time.Duration
	// Benign failures are expected, so they cause no log warning or error metric.
	Benign bool
}

// Failures returns the interceptor that classifies, redacts and truncates activity errors.
func Failures(classify func(error) Class) interceptor.WorkerInterceptor {
	return &failures{classify: classify}
}

type failures struct {
	interceptor.WorkerInterceptorBase
	classify func(error) Class
}

func (f *failures) InterceptActivity(_ context.Context, next interceptor.ActivityInboundInterceptor) interceptor.ActivityInboundInterceptor {
	return &activityFailures{ActivityInboundInterceptorBase: interceptor.ActivityInboundInterceptorBase{Next: next}, classify: f.classify}
}

type activityFailures struct {
	interceptor.ActivityInboundInterceptorBase
	classify func(error) Class
}

func (a *activityFailures) ExecuteActivity(ctx context.Context, in *interceptor.ExecuteActivityInput) (any, error) {
	result, err := a.Next.ExecuteActivity(ctx, in)
	if err == nil && activity.GetInfo(ctx).IsLocalActivity {
		// The short deadline of a local attempt may have cut off a call whose error the activity tolerates.
		err = ctx.Err()
	}
	if err == nil || errors.Is(err, activity.ErrResultPending) || cancelled(ctx, err) {
		return result, err
	}

	if waiting, ok := errors.AsType[*wire.StillWaiting](err); ok {
		return wire.StillWaiting{For: Scrub(waiting.For), After: waiting.After, Since: waiting.Since}, nil
	}

	var step *temporal.ApplicationError
	if errors.As(err, &step) && step.Type() == wire.FailureStep {
		return nil, err // its detail is the activity's result
	}

	c, info := a.classify(err), activity.GetInfo(ctx)
	if info.WorkflowType != nil && managesProxy(info.WorkflowType.Name) && !c.NonRetryable {
		c.After = backOff(c.After, heartbeat.Since(ctx, info.ScheduledTime))
	}

	detail := wire.FailureDetail{Attempt: info.Attempt, Run: info.WorkflowExecution.RunID}
	if failed, ok := errors.AsType[*outcome.UnplannedError](err); ok {
		detail.Change = wire.AddonChange{Hash: failed.Hash, Revision: failed.Revision, Missing: failed.Missing}
	}

	o := temporal.ApplicationErrorOptions{
		NonRetryable:   c.NonRetryable,
		NextRetryDelay: c.After,
		Details:        []any{detail},
	}
	if c.Benign {
		o.Category = temporal.ApplicationErrorCategoryBenign
	}
	return nil, temporal.NewApplicationErrorWithOptions(Scrub(err.Error()), c.Type, o)
}

func managesProxy(workflowType string) bool {
	return workflowType == wire.WorkflowProxy || slices.Contains(wire.ProxyOperations(), workflowType)
}

// backOff returns the delay before the next attempt of a Proxy's activity, given the requested delay and the
// time since the activity was scheduled. It lengthens the delay of an activity that has been retried for a long
// time, because Temporal Cloud bills every attempt. A delay of zero means that the retry policy applies, which
// waits at most a minute.
func backOff(delay, waited time.Duration) time.Duration {
	if slow := min(waited/4, maxBackOff); slow > cmp.Or(delay, time.Minute) {
		return slow
	}
	return delay
}

// cancelled reports whether err results from the workflow's request to cancel the activity. It returns false if
// the context was canceled for another reason, such as worker shutdown. That error is then retried as usual.
func cancelled(ctx context.Context, err error) bool {
	return temporal.IsCanceledError(context.Cause(ctx)) && (temporal.IsCanceledError(err) || errors.Is(err, context.Canceled))
}

const (
	// maxMessage is the length, in bytes, at which Scrub truncates a message.
	maxMessage = 2048
	lowercase  = "abcdefghijklmnopqrstuvwxyz "
)

var (
	userInfo = regexp.MustCompile(`([a-zA-Z][a-zA-Z0-9+.-]*://)[^/@\s"']+@`)
	bearer   = regexp.MustCompile(`(?i)\b(?:bearer|basic) +[A-Za-z0-9._~+/=-]{8,}`)
)

// Scrub redacts the user info of URLs and the Bearer and Basic tokens in msg, and truncates it. It does not
// recognize other secrets.
func Scrub(msg string) string {
	msg = userInfo.ReplaceAllString(msg, "${1}***@")
	msg = bearer.ReplaceAllStringFunc(msg, func(s string) string {
		scheme, token, _ := strings.Cut(s, " ")
		if strings.Trim(token, lowercase) == "" {
			return s // an ordinary word rather than a token, as in "basic authentication"
		}
		return scheme + " ***"
	})
	if len(msg) > maxMessage {
		msg = msg[:maxMessage] + " (cut)"
	}
	return strings.ToValidUTF8(msg, "") // protobuf rejects invalid UTF-8
}
