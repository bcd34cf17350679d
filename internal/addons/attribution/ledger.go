package attribution

import (
	"encoding/json"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// LedgerAnnotation on a GitSync holds its Ledger.
const LedgerAnnotation = "fairlead.rendimiento.ai/commit-statuses"

// Ledger records the commit statuses of a GitSync, so that a restart neither repeats nor loses one.
type Ledger struct {
	// Target identifies the repository and settings that the statuses were posted with.
	Target string `json:"target"`
	// Changed is when a status was last added or changed. Earlier syncs are accounted for.
	Changed time.Time `json:"changed,omitzero"`
	// Statuses has those that are not posted yet, and those of each add-on's current commit.
	Statuses []Status `json:"statuses,omitempty"`
	// Failure is set while the latest request to the git host has failed.
	Failure *Failure `json:"failure,omitempty"`
}

// Status is the state of one commit's change to one add-on.
type Status struct {
	Addon  string `json:"addon"`
	Commit string `json:"commit"`
	// State is also the description that the git host shows.
	State  string `json:"state"`
	Posted bool   `json:"posted,omitempty"`
	// Refused means that the host rejected the status itself. It is retried only while its commit is current.
	Refused  bool `json:"refused,omitempty"`
	Attempts int  `json:"attempts,omitempty"`
	// Pipeline is the GitLab pipeline that has the status.
	Pipeline int64 `json:"pipeline,omitempty"`
}

// Failure describes consecutive failed requests.
type Failure struct {
	Message string    `json:"message"`
	Since   time.Time `json:"since"`
	RetryAt time.Time `json:"retryAt"`
}

// LedgerOf returns an empty ledger if g posts no statuses, or its annotation is missing or damaged.
func LedgerOf(g *addons.GitSync) (l Ledger) {
	if g.Spec.CommitStatus == nil || json.Unmarshal([]byte(g.Annotations[LedgerAnnotation]), &l) != nil {
		return Ledger{}
	}
	return l
}

// Find returns the status of an add-on's commit, or nil.
func (l *Ledger) Find(addon, commit string) *Status {
	for i := range l.Statuses {
		if s := &l.Statuses[i]; s.Addon == addon && s.Commit == commit {
			return s
		}
	}
	return nil
}

// describeReport says what the author of an add-on's commit can see on it.
func describeReport(g *addons.GitSync, addon, commit string) string {
	if g.Spec.CommitStatus == nil {
		return ""
	}
	ledger := LedgerOf(g)
	switch s := ledger.Find(addon, commit); {
	case s == nil:
		return ""
	case s.Posted:
		return "the commit shows the status \"" + s.State + "\""
	case ledger.Failure != nil:
		return "not reported to the author yet: " + ledger.Failure.Message
	}
	return "its status is about to be posted"
}
