package wire

import "time"

const (
	// QueuePools is the task queue of pools. It is separate so that a pool's tasks do not queue behind those of
	// its members.
	QueuePools = "fairlead-pools"
	// WorkflowPool is the type of the workflow that manages one ProxyPool.
	WorkflowPool = "ProxyPool"
)

// AnnotationRetiredBecause says why a pool has begun to drain a Managed member. It becomes Claim.DeletedBecause.
const AnnotationRetiredBecause = "crawl.example.com/retired-because"

// PoolRef identifies a ProxyPool.
type PoolRef struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	UID       string `json:"uid"`
}

func (r PoolRef) String() string { return r.Namespace + "/" + r.Name }

// PoolID returns the workflow ID of a ProxyPool.
func PoolID(ref PoolRef) string { return "pool/" + ref.String() + "/" + ref.UID }

// Activities of the pool workflow.
const (
	// ActivityPlanPool takes a PoolPlanRequest and returns a PoolPlan. It also polls drains and URLs.
	ActivityPlanPool = "PlanPool"

	// The remaining activities each run one PoolStep. They take a PoolStepRequest and return a PoolStepResult.
	ActivityCreateMembers = "CreateMembers"
	ActivityUpdateMembers = "UpdateMembers"
	ActivityDrainMembers  = "DrainMembers"
	ActivityDeleteMembers = "DeleteMembers"
	ActivityDeleteLogins  = "DeleteLogins"
)

// PoolPlanRequest asks for a pool's next steps.
type PoolPlanRequest struct {
	Pool PoolRef `json:"pool"`
	// Known is the PoolPlan.State of the last plan. If Known is set and the pool needs polling (see PoolPlan.Poll),
	// the activity polls until a step is due or the state differs from Known.
	Known string `json:"known,omitempty"`
	// PollAfter, if set with Known, is the delay before the first check. The activity then polls within one attempt
	// instead of through retries, and returns an empty plan if it ends before it finds a change.
	PollAfter time.Duration `json:"pollAfter,omitempty"`
	// Failure is the error from the previous plan's steps, which the activity writes to the status.
	Failure string `json:"failure,omitempty"`
}

// PoolPlan is the state of a pool and its next steps.
type PoolPlan struct {
	// Gone means that the pool no longer exists, or that its deletion is complete and its finalizer was
	// removed.
	Gone bool `json:"gone,omitempty"`
	// Reason and Message are those of the Ready condition.
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
	// ListProblem explains why the pool's proxy list is not applied.
	ListProblem string `json:"listProblem,omitempty"`
	// Revision identifies the version of the proxy list that the steps apply.
	Revision string     `json:"revision,omitempty"`
	Steps    []PoolStep `json:"steps,omitempty"`
	// InProgress means that a rollout, resize or drain has not finished.
	InProgress bool `json:"inProgress,omitempty"`
	// Poll means that the next step may become due without a signal.
	Poll bool `json:"poll,omitempty"`
	// PollAfter is the delay before the next check, if Poll is set.
	PollAfter time.Duration `json:"pollAfter,omitempty"`
}

// State summarizes the pool's condition. ActivityPlanPool stops polling when this summary changes, even if there
// are no steps, so that the workflow history records the change.
func (p PoolPlan) State() string {
	state := p.Reason
	if p.InProgress {
		state += ", in progress"
	}
	if p.ListProblem != "" {
		state += ", list not applied"
	}
	return state
}

// PoolStep is one kind of change to a batch of members.
type PoolStep struct {
	Activity string `json:"activity"`
	Cause    string `json:"cause"`
	Count    int    `json:"count"`
	// Names lists the members. It is omitted if their names are not chosen yet, or if there are too many.
	Names []string `json:"names,omitempty"`
}

// PoolStepRequest is the input of a step's activity. The activity recomputes the plan before it acts, so it is
// safe to repeat.
type PoolStepRequest struct {
	Pool     PoolRef  `json:"pool"`
	Revision string   `json:"revision,omitempty"`
	Step     PoolStep `json:"step"`
}

// PoolStepResult reports what a step changed, even if a part of it failed.
type PoolStepResult struct {
	Count int `json:"count"`
	// Names lists up to 250 of the changed objects.
	Names  []string `json:"names,omitempty"`
	Failed int      `json:"failed,omitempty"`
	// Error is the first failure.
	Error string `json:"error,omitempty"`
}
