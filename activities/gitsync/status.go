package gitsync

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/window"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/text"
)

// Reasons of the Ready condition.
const (
	// reasonSynced means that every Addon matches its file. Each Addon reports its own sync and health.
	reasonSynced       = "Synced"
	reasonFetchFailed  = addons.GitSyncFetchFailed
	reasonPathNotFound = addons.GitSyncPathNotFound
	reasonApplyFailed  = addons.GitSyncApplyFailed
	// reasonInvalid means that the files in `status.invalid` were skipped, and their Addons retained. Fix the file and
	// line that it names. `fairlead addon check` finds such errors before you push.
	reasonInvalid = "InvalidDefinitions"
	// reasonWindows means that the GitSync has an invalid window, so all changes wait. Fix `spec.windows`.
	reasonWindows = "InvalidWindows"
	// reasonRemoval means that a mass removal waits, while other changes are applied. Revert the commit, or approve it:
	// docs/addons/gitops.md#removing-add-ons.
	reasonRemoval = "RemovalNeedsApproval"
	// reasonDeleting means that a file is back while its previous Addon is still being deleted.
	reasonDeleting = "WaitingForDeletion"
)

const (
	maxInvalid = 100
	maxMessage = 2048
	// maxLine limits the length in bytes of a commit's author and subject.
	maxLine = 200
)

// status returns the GitSync's new status, given the outcome of applying the plan. If the sync failed,
// status.commit keeps its previous value.
func (p *plan) status(now time.Time) addons.GitSyncStatus {
	s := *p.sync.Status.DeepCopy()

	// Each status write changes the version, so recording it at every poll would cause another write.
	if s.ObservedInputs != p.sync.Inputs() {
		s.ObservedInputs = p.sync.Inputs()
		s.ObservedResourceVersion = p.sync.ResourceVersion
	}

	meta.SetStatusCondition(&s.Conditions, p.ready())
	if p.tip == nil {
		return s
	}
	// Applied and Removed are reset for each new commit. A partial failure does not advance s.Commit, so its
	// retry also looks like a new commit. The retry must not reset the lists, because they hold the changes that
	// already succeeded.
	resumed := slices.ContainsFunc(p.sync.Status.Conditions, func(c metav1.Condition) bool { return c.Reason == reasonApplyFailed })
	if s.Commit != p.tip.Commit && !resumed {
		s.Applied, s.Removed = nil, nil
	}
	s.Applied, s.Removed = union(s.Applied, p.applied), union(s.Removed, p.removed)
	s.Uninstalled = p.uninstalled()

	if p.err != nil {
		return s
	}

	s.HeldUninstalls = p.held
	if s.Commit != p.tip.Commit {
		s.Commit, s.SyncedAt = p.tip.Commit, &metav1.Time{Time: now}
	}
	s.Branch, s.Definitions, s.PendingRemoval = p.tip.Branch, len(p.tip.Files)-len(p.invalid), p.pending
	s.Invalid, s.Unread = truncateFiles(p.skipped()), truncateFiles(p.unread)
	p.recordSelection(&s)

	return s
}

func (p *plan) ready() metav1.Condition {
	c := metav1.Condition{Type: addons.ConditionReady, Status: metav1.ConditionFalse, ObservedGeneration: p.sync.Generation}

	_, invalidWindows := window.Parse(p.sync.Spec.Windows)
	switch skipped := p.skipped(); {
	case p.err != nil:
		c.Reason, c.Message = p.reason, p.err.Error()
	case invalidWindows != nil:
		c.Reason, c.Message = reasonWindows, "all changes wait: spec."+invalidWindows.Error()
	case p.pending != nil:
		c.Reason, c.Message = reasonRemoval, fmt.Sprintf("removing %d add-ons at once needs approval: set spec.approveRemoval to %q, or restore their files", len(p.pending.Addons), p.pending.Hash)
	case len(skipped) > 0:
		first, _, _ := strings.Cut(skipped[0].Message, "\n")
		c.Reason, c.Message = reasonInvalid, fmt.Sprintf("skipped %d of %d files: %s", len(skipped), len(p.tip.Files)+len(p.retained), first)
	case len(p.deleting) > 0:
		c.Reason, c.Message = reasonDeleting, "waiting for deletion to finish before recreating "+strings.Join(p.deleting, ", ")
	default:
		c.Status, c.Reason, c.Message = metav1.ConditionTrue, reasonSynced, fmt.Sprintf("Addons match %s@%.7s", p.tip.Branch, p.tip.Commit)
		if len(p.held) > 0 {
			c.Message += ", except that " + p.held[0].Message
		}

		if len(p.unread) > 0 {
			c.Message += fmt.Sprintf("; status.unread lists %d: %s", len(p.unread), p.unread[0].Message)
		}

		if warning := window.Warning(p.sync.Spec.Windows); warning != "" {
			c.Message += "; warning: " + warning
		}

		if warning := p.entryWarning(); warning != "" {
			c.Message += "; warning: " + warning
		}
	}
	c.Message = truncateMessage(c.Message)
	return c
}

func (p *plan) skipped() []addons.InvalidFile { return slices.Concat(p.retained, p.invalid) }

func (p *plan) pollAfter() time.Duration {
	_, limited := errors.AsType[*fetch.RateLimitError](p.err)
	switch interval := p.sync.PollInterval(); {
	case limited: // if the server gave a later time, the git client sends no request until then
		return max(interval, time.Minute)
	case len(p.deleting) > 0:
		return min(interval, deletionInterval)
	case p.err != nil:
		return min(interval, retryInterval)
	case p.watchesUninstall():
		return min(interval, time.Minute)
	default:
		return interval
	}
}

func truncateMessage(s string) string {
	return text.Head(strings.ToValidUTF8(s, "?"), maxMessage, "…")
}

func truncateLine(s string) string { return text.Head(strings.ToValidUTF8(s, "?"), maxLine, "…") }

func truncateFiles(files []addons.InvalidFile) (fitted []addons.InvalidFile) {
	for _, f := range files[:min(len(files), maxInvalid)] {
		fitted = append(fitted, addons.InvalidFile{
			File: truncateMessage(f.File), Message: truncateMessage(f.Message), Addon: truncateLine(f.Addon), Duplicate: f.Duplicate,
		})
	}
	return fitted
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
