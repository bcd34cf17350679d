package client

import (
	"encoding/json"
	"time"
)

// Addon is the summary of an add-on, as Client.Addons lists it.
type Addon struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace"`
	// Phase is Pending, Synced, OutOfSync, Blocked, Error, Suspended, Syncing or Uninstalling.
	Phase    string `json:"phase"`
	Message  string `json:"message"`
	Revision string `json:"revision"`
	// Running is the revision that was last applied, and Pending is that of the pending plan. Either may be empty.
	// Revision is the pending one if there is a plan.
	Running string `json:"running"`
	Pending string `json:"pending"`
	// PendingVersion is what to show for Pending: the commit whose change waits if the source is in git.
	PendingVersion string `json:"pendingVersion,omitempty"`
	// Commit is the last commit that changed what runs, including the definition, if that is known. Version is what to
	// show: that commit, a chart's version and the commit, or else Running.
	Commit    string `json:"commit,omitempty"`
	CommitURL string `json:"commitURL,omitempty"`
	Version   string `json:"version,omitempty"`
	// Origins is read by Origin.
	Origins map[string]CommitRef `json:"origins,omitempty"`
	// WaitingFor is Approval, Dependencies, Dependents, Health, Hook, Resume, Retry, Uninstall, or the reason of a hold. WaitingUntil is when that
	// wait ends, if that is known.
	WaitingFor   string     `json:"waitingFor"`
	WaitingUntil *time.Time `json:"waitingUntil,omitempty"`
	// Question is the message of a hold that asks for an approval, because no followed cluster has anything left to wait
	// for. AskedIn names a followed cluster in which the change waits for an approval too. An approval here skips its soak.
	Question string `json:"question,omitempty"`
	AskedIn  string `json:"askedIn,omitempty"`
	// NewerVersion is the latest version of the chart, if it is newer than the running one. It can be an hour old.
	NewerVersion string `json:"newerVersion"`
	// Health is Healthy, Progressing, Degraded, Missing or Unknown; empty before anything was
	// applied.
	Health string `json:"health"`
	// HealthMessage explains a Health other than Healthy.
	HealthMessage string `json:"healthMessage"`
	// MessageCause and HealthCause are the parts of Message and HealthMessage that say why pods do not run, if any.
	MessageCause string      `json:"messageCause,omitempty"`
	HealthCause  string      `json:"healthCause,omitempty"`
	Plan         AddonCounts `json:"plan"`
	// NextTry is when a failed sync is retried, or nil.
	NextTry *time.Time `json:"nextTry,omitempty"`
	// Pin names the fields of the source that an override sets in this cluster, with their values. Skipped says why a
	// GitSync skips the definition.
	Pin     string `json:"pin,omitempty"`
	Skipped string `json:"skipped,omitempty"`

	Title     string `json:"title"`
	Category  string `json:"category"`
	Suspended bool   `json:"suspended"`
	// Deleting is true while the add-on is being deleted. Uninstalling is true if its objects are being deleted
	// too.
	Deleting     bool `json:"deleting"`
	Uninstalling bool `json:"uninstalling"`
}

// Origin returns what to show for the running or the pending revision. The revision of a git source is the last commit
// of a push, so Origin prefers the commit that changed the add-on. A release or a sync has its own Version.
func (a Addon) Origin(revision string) CommitRef {
	if a.Origins[revision].ID != "" {
		return a.Origins[revision]
	}
	return CommitRef{ID: revision}
}

// AddonCounts summarizes the pending plan. Hash is empty if there is none.
type AddonCounts struct {
	Hash       string `json:"hash"`
	Create     int    `json:"create"`
	Update     int    `json:"update"`
	Replace    int    `json:"replace"`
	Prune      int    `json:"prune"`
	Unchanged  int    `json:"unchanged"`
	Unverified int    `json:"unverified"`

	// ContentHash identifies the content that the plan applies, whatever the state of the cluster.
	ContentHash string `json:"contentHash,omitempty"`
}

// AddonDetails is the full view of one add-on.
type AddonDetails struct {
	Addon

	UID                string `json:"uid"`
	Generation         int64  `json:"generation"`
	ObservedGeneration int64  `json:"observedGeneration"`
	// Spec is the spec of the Addon object.
	Spec json.RawMessage `json:"spec"`
	// Definition is the git file that defines the add-on, as file@commit.
	Definition string `json:"definition"`
	// ChangedBy is the commit that last changed the definition, or a source in the same repository.
	ChangedBy *CommitRef `json:"changedBy,omitempty"`
	// SuspendedBy is the commit that set spec.suspend, while it is set.
	SuspendedBy *CommitRef `json:"suspendedBy,omitempty"`
	// PausedBy is who paused the add-on in this cluster through the API, while it is paused.
	PausedBy string `json:"pausedBy,omitempty"`
	// GitSync names the GitSync that manages the add-on.
	GitSync string `json:"gitSync,omitempty"`
	// MarkedForUninstall means that deleting the Addon also deletes its objects.
	MarkedForUninstall bool `json:"markedForUninstall"`

	// Objects lists the first 500 applied objects. ObjectsTotal counts all of them.
	Objects      []Object   `json:"objects"`
	ObjectsTotal int        `json:"objectsTotal"`
	LastSynced   *time.Time `json:"lastSynced"`
	// Sync is the unfinished sync, or nil.
	Sync *AddonProgress `json:"sync,omitempty"`
	// ReleaseHealth is zero if an earlier version of Fairlead has applied the release.
	ReleaseHealth ReleaseHealth `json:"releaseHealth,omitzero"`
	// History has the last syncs, the newest last.
	History []AddonSync `json:"history"`
	// Operation is the workflow ID of the current or last sync, rollback or uninstall. OperationURL is its page in
	// the Temporal UI, if the UI's address is known.
	Operation    string `json:"operation,omitempty"`
	OperationURL string `json:"operationURL,omitempty"`

	// Warning lists problems that did not prevent the last sync.
	Warning string `json:"warning"`
	// Risk explains why the pending plan needs approval even without manualSync.
	Risk string `json:"risk"`
	// RequiresHash is true if only a request that names its hash can approve the pending plan.
	RequiresHash bool `json:"requiresHash,omitempty"`
	// Rejected names the fields of the pending plan that a followed cluster has rejected, and its reason.
	Rejected string `json:"rejected,omitempty"`
	// Releases lists the add-on's releases that a rollback can restore, the newest last.
	Releases []AddonRelease `json:"releases"`
	// Rollback is set when a rollback starts. It is cleared when the add-on's source changes or the add-on is
	// synced again.
	Rollback *AddonRollback `json:"rollback"`
	// Undone is the commit whose change Rollback undid, if that is known.
	Undone *CommitRef `json:"undone,omitempty"`
	// RollbackRequest is the number of the release that a requested rollback restores, or 0. It is set until the
	// rollback succeeds or is canceled.
	RollbackRequest int `json:"rollbackRequest"`
	// Content and Rendered are the fields of the Addon's status that have the digests of each release's inputs and
	// rendered fields.
	Content  json.RawMessage `json:"content,omitempty"`
	Rendered json.RawMessage `json:"rendered,omitempty"`
	// Dependents names the add-ons that list this one in dependsOn.
	Dependents []string `json:"dependents"`
}

// AddonProgress describes an unfinished sync.
type AddonProgress struct {
	// PlanHash identifies the plan that the sync applies.
	PlanHash string `json:"planHash,omitempty"`
	// Next is the source revision of a newer change that waits behind the sync.
	Next string `json:"next,omitempty"`
	// NextGeneration is the generation for which that change was rendered, or 0. NextHash identifies its content, and is
	// empty if the change cannot be planned.
	NextGeneration int64  `json:"nextGeneration,omitempty"`
	NextHash       string `json:"nextHash,omitempty"`
}

// Object names an object of a cluster.
type Object struct {
	Group     string `json:"group,omitempty"`
	Version   string `json:"version"`
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

// Outcomes of a sync.
const (
	SyncSucceeded = "Succeeded"
	SyncFailed    = "Failed"
	// SyncStopped means that the sync stopped because objects changed after the plan was computed.
	SyncStopped = "Stopped"
)

// AddonSync is a finished sync.
type AddonSync struct {
	Revision string `json:"revision"`
	// Version is what to show for Revision and Commit, as in Addon.
	Version  string `json:"version,omitempty"`
	PlanHash string `json:"planHash"`
	// Who is the approver. Verified is true if an API token proved that identity.
	Who      string    `json:"who"`
	Verified bool      `json:"verified"`
	At       time.Time `json:"at"`
	Outcome  string    `json:"outcome"`
	Message  string    `json:"message"`
	// MessageCause is the part of Message that says why pods did not run, if any.
	MessageCause string `json:"messageCause,omitempty"`
	// Verdict and VerdictCause are those of the sync's AddonRelease. Without a release, Verdict equals Outcome.
	Verdict      string `json:"verdict,omitempty"`
	VerdictCause string `json:"verdictCause,omitempty"`
	// Purpose is Heal (a drift correction), Rollback or Uninstall. It is empty for a sync that applied the source.
	Purpose string `json:"purpose,omitempty"`
	// Commit, Author and Subject describe the git commit that caused the sync, if any.
	Commit  string `json:"commit,omitempty"`
	Author  string `json:"author,omitempty"`
	Subject string `json:"subject,omitempty"`
	// CommitURL is the commit's page on its git host, if it has one.
	CommitURL string `json:"commitURL,omitempty"`
	// PullRequestURL is set if the commit has merged a Proposal. Author is then that of the proposal.
	PullRequestURL string `json:"pullRequestURL,omitempty"`
	// Workflow is the ID of the Temporal workflow that did the work. RunID is set if that is the add-on's own
	// workflow and not an operation. WorkflowURL is its page in the Temporal UI, if the UI's address is known.
	Workflow    string `json:"workflow,omitempty"`
	RunID       string `json:"runID,omitempty"`
	WorkflowURL string `json:"workflowURL,omitempty"`
}

// Plan is what a sync of an add-on would do. It holds no secret.
type Plan struct {
	Hash   string     `json:"hash"`
	Made   time.Time  `json:"made"`
	Counts PlanCounts `json:"counts"`
	Items  []PlanItem `json:"items"`
	Hooks  []PlanHook `json:"hooks"`
	// Findings are the harm for which the plan waits for approval.
	Findings []PlanFinding `json:"findings,omitempty"`
}

// PlanFinding is one way in which a plan would lose data or alter a value.
type PlanFinding struct {
	// Kind classifies the finding, such as UndefinedVariable. Message describes it, and gives the remedy.
	Kind    string `json:"kind"`
	Message string `json:"message"`
}

// PlanCounts counts a plan's items. Unverified and blocked items also count under their action.
type PlanCounts struct {
	Create     int `json:"create"`
	Update     int `json:"update"`
	Replace    int `json:"replace"`
	Prune      int `json:"prune"`
	Unchanged  int `json:"unchanged"`
	Keep       int `json:"keep"`
	Unverified int `json:"unverified"`
	Blocked    int `json:"blocked"`
}

// PlanItem is the planned change to one object.
type PlanItem struct {
	Object

	// Action is create, update, replace, prune, unchanged or keep.
	Action string `json:"action"`
	// Diff is a unified diff, with secrets masked.
	Diff string `json:"diff,omitempty"`
	// Immutable names the fields that only a replacement can change.
	Immutable []string `json:"immutable,omitempty"`
	// Unverified is the reason that no dry run was possible.
	Unverified string `json:"unverified,omitempty"`
	// Blocked is the reason that the change is not allowed.
	Blocked string `json:"blocked,omitempty"`
	// Owner is the tool or add-on that currently manages the object.
	Owner string `json:"owner,omitempty"`
	// Note is the reason that an object is retained.
	Note string `json:"note,omitempty"`
	// Adopts is true if an existing object is taken over.
	Adopts bool `json:"adopts,omitempty"`
	// Warning names hazards such as a regenerated secret or an unknown field.
	Warning string `json:"warning,omitempty"`
}

// PlanHook is a hook that the sync would run.
type PlanHook struct {
	Object

	Events []string `json:"events"`
	Weight int      `json:"weight"`
	// PostSync is true if the hook runs last, once the release is healthy.
	PostSync bool `json:"postSync,omitempty"`
}

// Approval is the result of approving a plan.
type Approval struct {
	Plan string `json:"plan"`
	// Generation is the Addon's generation after the approval. The Addon's status reflects the approval once
	// AddonDetails.ObservedGeneration reaches this value.
	Generation int64  `json:"generation"`
	WorkflowID string `json:"workflowID"`
}

// Removal describes an accepted deletion.
type Removal struct {
	Name string `json:"name"`
	// Uninstall is true if the add-on's objects are deleted too.
	Uninstall    bool   `json:"uninstall"`
	ObjectsTotal int    `json:"objectsTotal"`
	UID          string `json:"uid"`
	// Commit is the commit that deleted the definition, if the add-on is defined in git.
	Commit string `json:"commit,omitempty"`
	// Reach lists the clusters that Commit reaches, if the GitSync names its cluster.
	Reach *Reach `json:"reach,omitempty"`
}
