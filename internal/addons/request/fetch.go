package request

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/attribution"
	"example.com/fairlead/internal/pkg/text"
)

// FetchTimeout is the longest time that Fetch waits. The GitSync and the add-on each get half of it.
const FetchTimeout = time.Minute

// Fetched is the result of Fetch.
type Fetched struct {
	// Before and After are the Addon as Fetch found it and left it.
	Before, After *addons.Addon
	// Problem says why After may not match git, or is empty.
	Problem string

	// unreachable is true if the GitSync's last read of git has failed.
	unreachable bool
	// unanswered is true if the GitSync or the add-on has not answered in time, and git is not known to be unreachable.
	unanswered bool
}

// Fetch runs the add-on's GitSync, has the add-on read its source, and waits until the status shows the result. That
// also retries a failed sync or failed tests. It approves nothing. If uid is set, another Addon of the name yields ErrGone.
func Fetch(ctx context.Context, c ApprovalClient, w Waiter, name, uid string) (Fetched, error) {
	f := Fetched{Before: &addons.Addon{}}

	err := c.Get(ctx, client.ObjectKey{Name: name}, f.Before)
	if err == nil {
		err = f.syncGit(ctx, c, w)
	}

	if err == nil {
		err = f.reconcile(ctx, c, w, cmp.Or(uid, string(f.Before.UID)))
	}

	if apierrors.IsNotFound(err) {
		err = ErrGone
	}

	if err != nil {
		return f, fmt.Errorf("request a sync of add-on %s: %w", name, err)
	}

	return f, nil
}

// syncGit runs the GitSync that defines the add-on, if there is one.
func (f *Fetched) syncGit(ctx context.Context, c ApprovalClient, w Waiter) error {
	g := &addons.GitSync{Name: f.Before.Labels[addons.LabelGitSync]}
	if g.Name == "" {
		return nil
	}

	var inTime bool

	err := Refresh(ctx, c, g)
	if err == nil {
		request := g.ResourceVersion
		inTime, err = w.Await(ctx, g, FetchTimeout/2, func() bool { return gitSyncAnswers(g, request) })
	}

	if err != nil {
		return client.IgnoreNotFound(err)
	}

	// A timeout alone says nothing about git: the workers may be busy.
	if ready := meta.FindStatusCondition(g.Status.Conditions, addons.ConditionReady); ready != nil {
		f.Problem = g.Status.ProblemOf(f.Before.Name)
		f.unreachable = ready.Reason == addons.GitSyncFetchFailed
	}

	if !inTime {
		f.Problem = fmt.Sprintf("GitSync %s has not read git within %s", g.Name, FetchTimeout/2)
		f.unanswered = !f.unreachable
	}

	return nil
}

// reconcile sets f.After, once the add-on has read its source.
func (f *Fetched) reconcile(ctx context.Context, c ApprovalClient, w Waiter, uid string) error {
	// The definition may just have resumed or removed the add-on.
	a := &addons.Addon{}
	if err := cmp.Or(c.Get(ctx, client.ObjectKeyFromObject(f.Before), a), requireActive(a, uid)); err != nil {
		return err
	}

	if a.Status.FailedTests() {
		if _, err := Approve(ctx, c, a.Name, uid, Approval{Plan: api.NoPlan}); err != nil && !isOutdated(err) {
			return err
		}
	}

	f.After = a
	if err := Refresh(ctx, c, a); err != nil {
		return err
	}

	// The source is usually in the repository that has just failed, and the request should not wait for it twice.
	if f.unreachable {
		return nil
	}

	request := a.ObjectMeta

	inTime, err := w.Await(ctx, a, FetchTimeout/2, func() bool {
		sync := a.Status.Sync
		waitsBehindSync := sync != nil && sync.Next != "" && sync.NextGeneration >= request.Generation

		return waitsBehindSync || w.AddonAnswers(ctx, a, request.ResourceVersion)
	})

	f.unanswered = f.unanswered || !inTime

	switch {
	case f.Problem != "":
	case !inTime:
		f.Problem = fmt.Sprintf("the add-on has not read its source within %s", FetchTimeout/2)
	case a.Status.Phase == addons.PhaseError && f.Plan() != "": // the source is unreachable, and the plan is an earlier one
		f.Problem = a.Status.Message
	}

	return err
}

func isOutdated(err error) bool { return errors.Is(err, ErrNoPlan) || errors.Is(err, ErrOtherPlan) }

// Plan returns the hash of the plan that the request may approve, or "".
func (f Fetched) Plan() string {
	if f.unanswered {
		return ""
	}

	return f.pendingPlan()
}

// pendingPlan returns the hash of the plan that an approval would apply, or "".
func (f Fetched) pendingPlan() string {
	s := &f.After.Status
	hash := cmp.Or(s.Plan, &addons.Plan{}).Hash
	begun := s.Sync != nil && s.Sync.PlanHash == hash && s.Summarize().WaitingFor != addons.WaitingForApproval

	// The status retains the last plan while a newer change does not render.
	outdated := s.Phase == addons.PhaseError && len(s.History) > 0 && attribution.Unplanned(s.History[len(s.History)-1])

	if begun || outdated || halted(f.After) {
		return ""
	}

	return hash
}

// Answer describes the add-on to a requester who approves nothing. It is an error if the requester must act.
func (f Fetched) Answer() (string, error) {
	a := f.After
	waitingFor := a.Status.Summarize().WaitingFor

	var problem error
	if f.Problem != "" {
		problem = fmt.Errorf("add-on %s may not match git: %s", a.Name, f.Problem)
	}

	switch {
	case f.unanswered && f.pendingPlan() != "":
		return "", fmt.Errorf("%w; nothing was approved: try again, or approve the waiting plan with: fairlead addon sync %s --plan %s", problem, a.Name, f.pendingPlan())
	case f.Plan() != "" && (waitingFor == addons.WaitingForApproval || addons.HoldReason(waitingFor).Overridable()):
		const format = "nothing was approved, because add-on %s has a new plan: review it with `fairlead addon diff %[1]s`, then run: fairlead addon sync %[1]s --plan %s"

		return "", errors.Join(problem, fmt.Errorf(format, a.Name, f.Plan()))
	case problem != nil:
		return "", problem
	case a.Status.Phase == addons.PhaseError, a.Status.Phase == addons.PhaseBlocked:
		return "", fmt.Errorf("add-on %s is %s", a.Name, describePhase(a))
	}

	answer := f.describeProgress()
	if health := a.Status.Health; health != nil && health.Status != addons.HealthHealthy {
		answer += "; " + text.Joined(string(health.Status), health.Message)
	}

	return answer, nil
}

func (f Fetched) describeProgress() string {
	a := f.After
	was := f.Before.Status
	synced := was.Phase == addons.PhaseSynced && a.Status.Phase == addons.PhaseSynced

	switch {
	case was.FailedTests() && a.Status.Sync == nil && was.AppliedHash == a.Status.AppliedHash:
		return "requested another run of the tests of add-on " + a.Name + ", which is " + describePhase(a)
	case awaitsRetry(f.Before) && f.Before.Generation == a.Generation:
		return "requested a retry of add-on " + a.Name + ", which is " + describePhase(a)
	case synced && was.LastSynced.Equal(a.Status.LastSynced) && was.AppliedHash == a.Status.AppliedHash:
		return "add-on " + a.Name + " is already in sync, and nothing has changed"
	}

	return "add-on " + a.Name + " is " + describePhase(a)
}

func describePhase(a *addons.Addon) string {
	return text.Joined(string(cmp.Or(a.Status.Phase, addons.PhasePending)), attribution.InMessage(a, a.Status.Message))
}
