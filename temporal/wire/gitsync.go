package wire

import (
	"strings"
	"time"
)

// WorkflowGitSync reconciles one GitSync.
const WorkflowGitSync = "GitSync"

// QueueGitSync is the task queue of GitSyncs. It is separate from QueueAddons, so that a backlog of add-on work
// does not delay the sync of a git push.
const QueueGitSync = "fairlead-gitsync"

// Activities of a GitSync. ActivityGitFetch and ActivityGitApply return a GitSyncReport.
const (
	ActivityGitFetch = "FetchDefinitions"
	ActivityGitApply = "ApplyDefinitions"
	ActivityGitAwait = "AwaitGitChange"
)

// GitSyncRef identifies a GitSync.
type GitSyncRef struct {
	Name string `json:"name"`
	UID  string `json:"uid"`
}

// GitSyncID is the workflow ID of a GitSync.
func GitSyncID(ref GitSyncRef) string { return "gitsync/" + ref.Name + "/" + ref.UID }

// Names is a list of names that may be truncated. Count is its length before truncation.
type Names struct {
	Count int      `json:"count"`
	Names []string `json:"names"`
}

// GitSyncReport names the Addons that a commit changes.
type GitSyncReport struct {
	// Gone is true if the GitSync was deleted.
	Gone   bool   `json:"gone,omitempty"`
	Commit string `json:"commit,omitempty"`
	// Pending means that the changes have yet to be applied.
	Pending bool  `json:"pending,omitempty"`
	Create  Names `json:"create,omitzero"`
	Update  Names `json:"update,omitzero"`
	// Release names the Addons that are deleted without an uninstall, which leaves their objects in the
	// cluster.
	Release       Names `json:"release,omitzero"`
	Uninstall     Names `json:"uninstall,omitzero"`
	StopUninstall Names `json:"stopUninstall,omitzero"`
	// Reason and Message are those of the Ready condition.
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
	// PollAfter is the delay before the next poll.
	PollAfter time.Duration `json:"pollAfter,omitempty"`
}

// Changes describes the changes, as in "create a, b; uninstall c".
func (r GitSyncReport) Changes() string {
	var parts []string
	verbs := []string{"uninstall", "release", "stop uninstalling", "create", "update"}
	for i, list := range []Names{r.Uninstall, r.Release, r.StopUninstall, r.Create, r.Update} {
		if list.Count > 0 {
			parts = append(parts, verbs[i]+" "+NameList(list.Names, list.Count))
		}
	}
	return strings.Join(parts, "; ")
}
