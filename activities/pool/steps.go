package pool

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"go.temporal.io/sdk/activity"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/temporal/heartbeat"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

const (
	heartbeatEvery = 2 * time.Second
	planTimeout    = time.Minute
	// maxNames limits how many names of members (the pool's Proxies) one step records in the workflow history.
	maxNames = 250
)

// stepOrder lists the steps of a plan, by activity name, in the order in which they run. Members are created
// before any are removed, so that the pool keeps its capacity.
var stepOrder = []string{
	wire.ActivityCreateMembers, wire.ActivityUpdateMembers, wire.ActivityDrainMembers, wire.ActivityDeleteMembers, wire.ActivityDeleteLogins,
}

// stepError is an error that Temporal does not retry. The workflow backs off instead, and passes the error to the
// next call of Plan, which writes it to the pool's status.
type stepError string

func (e stepError) Error() string { return string(e) }

func (stepError) Is(target error) bool { return target == outcome.ErrPermanent }

// Steps returns the activity names under which Step must be registered.
func Steps() []string { return slices.Clone(stepOrder) }

// Plan writes the pool's status and returns its next steps. Some changes, such as the end of a drain, send no
// signal and have to be polled for. Plan polls while the plan has no steps and its state equals req.Known, the last
// state that the workflow saw. Without req.PollAfter, it does so by returning an *outcome.NotYet.
func (a *Activities) Plan(ctx context.Context, req wire.PoolPlanRequest) (plan wire.PoolPlan, err error) {
	if req.PollAfter == 0 {
		plan, err = a.check(ctx, req)

		// End the retries of an older workflow's idle run. Its next run polls without them.
		if plan.Poll && !plan.InProgress && activity.IsActivity(ctx) && activity.GetInfo(ctx).Attempt > 1 {
			return plan, nil
		}

		return plan, err
	}

	err = heartbeat.Idle(ctx, req.PollAfter, func() (time.Duration, error) {
		found, err := a.check(ctx, req)
		if err != nil && found.Poll { // unchanged
			return found.PollAfter, nil
		}

		plan = found

		return 0, err
	})

	return plan, err
}

// check plans once. If the poll must go on, it returns the plan with an *outcome.NotYet. With any other error, the
// plan's Poll is false.
func (a *Activities) check(ctx context.Context, req wire.PoolPlanRequest) (wire.PoolPlan, error) {
	defer heartbeat.Start(ctx, heartbeatEvery)()

	// An abandoned poll may still be downloading the list. Wait for that download instead of starting another.
	lock, _ := a.checking.LoadOrStore(req.Pool.String(), new(sync.Mutex))

	lock.(*sync.Mutex).Lock()
	defer lock.(*sync.Mutex).Unlock()

	// Ignore cancellation. A signal cancels this activity while it polls, and frequent signals must not prevent
	// a download from finishing.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), planTimeout)
	defer cancel()

	s, err := a.gather(ctx, req.Pool, a.load)
	if s == nil && err == nil {
		a.checking.Delete(req.Pool.String())
	}

	if s == nil {
		return wire.PoolPlan{Gone: err == nil}, err
	}

	// The workflow ignores an abandoned poll. If that poll marked a change as observed, the starter would not signal that change.
	if req.PollAfter > 0 {
		s.inputs = s.pool.Status.ObservedInputs
	}

	p := s.plan()
	steps := a.describe(s, p)
	var failure error
	if req.Failure != "" && len(steps) > 0 {
		failure = errors.New(req.Failure)
	}
	if err := a.publish(ctx, s, p, failure); err != nil {
		return wire.PoolPlan{}, err
	}
	if len(steps) == 0 && deleting(s.pool) && s.count(func(m *crawl.Proxy) bool { return s.owns(m) }) == 0 {
		a.sources.Delete(req.Pool.UID)
		a.checking.Delete(req.Pool.String())

		return wire.PoolPlan{Gone: true}, a.patch(ctx, s.pool, removeFinalizer)
	}
	return s.report(steps, req.Known)
}

// Step applies one batch of the changes that req.Step describes. It first computes the plan again, so that a
// repeated attempt does not repeat a change. If some changes fail, Step returns an error only if none
// succeeded.
func (a *Activities) Step(ctx context.Context, req wire.PoolStepRequest) (wire.PoolStepResult, error) {
	defer heartbeat.Start(ctx, heartbeatEvery)()
	s, err := a.gather(ctx, req.Pool, func(ctx context.Context, pool *crawl.ProxyPool, _ []crawl.Proxy) source {
		return a.reload(ctx, pool, req.Revision)
	})
	// errSuperseded means that the downloaded proxy list is in another worker's memory. Normally this attempt then
	// fails, so that Temporal's retry may run on that worker. After maxHandovers attempts, assume that the worker
	// has stopped. Return an empty result, so that the workflow plans again.
	if errors.Is(err, errSuperseded) && activity.IsActivity(ctx) && activity.GetInfo(ctx).Attempt > maxHandovers {
		return wire.PoolStepResult{}, nil
	}
	if s == nil {
		return wire.PoolStepResult{}, err
	}
	changes := a.changes(s.plan(), req.Step.Activity)
	if names := req.Step.Names; len(names) > 0 {
		changes = slices.DeleteFunc(changes, func(c change) bool { return !slices.Contains(names, c.object.GetName()) })
	}
	result := a.apply(ctx, s.pool, req.Step, changes[:min(len(changes), req.Step.Count)])
	if result.Count == 0 && result.Failed > 0 {
		return result, stepError(result.Error)
	}
	return result, nil
}

// describe returns the steps of p.
func (a *Activities) describe(s *snapshot, p *plan) (steps []wire.PoolStep) {
	for _, kind := range stepOrder {
		changes := a.changes(p, kind)
		if len(changes) == 0 {
			continue
		}
		step := wire.PoolStep{Activity: kind, Cause: s.cause(p, kind), Count: len(changes)}
		// Name the members only if the batch is not full. A full batch may be a random sample of the changes. Step
		// computes the plan again, so it would draw another sample, which would not match the names.
		if len(changes) < min(p.batch, maxNames) && changes[0].object.GetName() != "" {
			for _, c := range changes {
				step.Names = append(step.Names, c.object.GetName())
			}
			slices.Sort(step.Names)
		}
		steps = append(steps, step)
	}
	return steps
}

func (s *snapshot) cause(p *plan, kind string) string {
	create, drain := "create to scale up", "drain to scale down"
	switch {
	case deleting(s.pool):
		return "delete with the pool"
	case s.pool.Spec.List != nil:
		create, drain = "create for new list entries", "drain, no longer listed"
	case p.outdated > 0:
		create, drain = "create to replace outdated members", "drain, outdated"
	}
	return map[string]string{
		wire.ActivityCreateMembers: create, wire.ActivityUpdateMembers: "update in place", wire.ActivityDrainMembers: drain,
		wire.ActivityDeleteMembers: "delete after the drain", wire.ActivityDeleteLogins: "delete unused logins",
	}[kind]
}

// report builds the result of Plan from the steps and the status that was just published. The parameter `known` is
// the last state that the workflow saw.
func (s *snapshot) report(steps []wire.PoolStep, known string) (wire.PoolPlan, error) {
	ready := meta.FindStatusCondition(s.pool.Status.Conditions, crawl.ConditionReady)
	poll := s.nextPoll()
	plan := wire.PoolPlan{
		Reason: ready.Reason, Message: ready.Message, Revision: s.source.revision, Steps: steps, Poll: poll != nil,
		InProgress: s.count(leaving) > 0 || slices.Contains(inProgress, ready.Reason),
	}
	if c := meta.FindStatusCondition(s.pool.Status.Conditions, crawl.ConditionListLoaded); c != nil && c.Status == metav1.ConditionFalse {
		plan.ListProblem = c.Message
	}

	if poll != nil {
		plan.PollAfter = poll.After
	}

	if len(steps) == 0 && poll != nil && plan.State() == known {
		return plan, poll
	}
	return plan, nil
}

// nextPoll returns when to check the pool again, or nil if a signal will announce the next change. Temporal
// Cloud bills each poll, so the interval grows with the age of a drain or a deletion.
func (s *snapshot) nextPoll() (next *outcome.NotYet) {
	consider := func(after time.Duration, what string) {
		if next == nil || after < next.After {
			next = &outcome.NotYet{After: after, What: what}
		}
	}
	if s.restoring {
		consider(kube.RestorePollInterval, "waiting for restored members")
	}
	if !s.source.expires.IsZero() {
		consider(max(time.Second, s.source.expires.Sub(s.now)), "waiting to read the list again")
	}
	for i := range s.members {
		switch m := &s.members[i]; {
		case deleting(m):
			consider(min(max(pollInterval, s.now.Sub(m.DeletionTimestamp.Time)/10), 10*time.Minute), "members are being deleted")
		case m.Retired():
			since, _ := retiredAt(m)
			consider(min(max(pollInterval, s.now.Sub(since)/10), 30*time.Second), "members are draining")
		}
	}
	return next
}
