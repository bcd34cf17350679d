package v1alpha1

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
)

// LabelGitSync on an Addon names the GitSync that manages it.
const LabelGitSync = "rendimiento.ai/gitsync"

// Annotations on an Addon that describe the commit it was last updated from. AnnotationSource names that commit.
const (
	AnnotationCommitAuthor  = "rendimiento.ai/commit-author"
	AnnotationCommitSubject = "rendimiento.ai/commit-subject"
)

// AnnotationPin is set on an Addon whose source is in its GitSync's own repository. Its value is digest@commit if
// the GitSync pinned the source to that commit.
const AnnotationPin = "rendimiento.ai/pin"

// AnnotationPrevious on an Addon gives the commits at which its previous definition was current, as first..last.
const AnnotationPrevious = "rendimiento.ai/previous-commits"

// Reasons of a GitSync's Ready condition when the sync did not complete. With GitSyncApplyFailed, some Addons
// may still have been updated.
const (
	// GitSyncFetchFailed means that the repository cannot be read, and nothing is changed. Check `repo`, `branch` and
	// the credentials.
	GitSyncFetchFailed = "FetchFailed"
	// GitSyncPathNotFound means that the folder is missing, and nothing is changed. Check `path`.
	GitSyncPathNotFound = "PathNotFound"
	// GitSyncApplyFailed means that a Kubernetes request failed, and will be retried. If that persists, fix what the
	// message names.
	GitSyncApplyFailed = "ApplyFailed"
)

// Inputs returns a string that changes whenever g must be synced again. It consists of the generation and the
// refresh annotation.
func (g *GitSync) Inputs() string {
	return fmt.Sprintf("%d/%s", g.Generation, g.Annotations[AnnotationRefresh])
}

// Released reports whether g is being deleted, which means that its workflow can finish. A GitSync needs no
// cleanup.
func (g *GitSync) Released() bool { return !g.DeletionTimestamp.IsZero() }

// Folder returns the cleaned spec.path, or its default.
func (g *GitSync) Folder() string { return path.Clean(cmp.Or(g.Spec.Path, "addons")) }

// PollInterval returns spec.interval, or its default.
func (g *GitSync) PollInterval() time.Duration {
	if g.Spec.Interval == nil {
		return 3 * time.Minute
	}
	return g.Spec.Interval.Duration
}

// SoakTime returns spec.soak, or zero if it is not set.
func (g *GitSync) SoakTime() time.Duration {
	soak, _ := time.ParseDuration(g.Spec.Soak) // the API server validates the field
	return soak
}

// ApprovesUntested returns spec.approveUntested, or its default.
func (g *GitSync) ApprovesUntested() bool {
	return g.Spec.ApproveUntested == nil || *g.Spec.ApproveUntested
}

// Incomplete reports whether the last sync failed before it had applied every valid definition.
func (s *GitSyncStatus) Incomplete() bool {
	ready := meta.FindStatusCondition(s.Conditions, ConditionReady)
	return ready != nil && slices.Contains([]string{GitSyncFetchFailed, GitSyncPathNotFound, GitSyncApplyFailed}, ready.Reason)
}

// ProblemOf returns the error that may prevent the named Addon from matching git, or "". If the sync did not
// complete, its error is returned for every Addon. Two other problems are returned only for the Addons that they
// affect: an invalid definition file, and a removal that awaits approval or a followed cluster.
func (s *GitSyncStatus) ProblemOf(addon string) string {
	ready := meta.FindStatusCondition(s.Conditions, ConditionReady)
	if ready == nil {
		return ""
	}
	if s.Incomplete() || s.PendingRemoval != nil && slices.Contains(s.PendingRemoval.Addons, addon) {
		return ready.Message
	}

	if reason := s.SkipReason(addon); reason != "" {
		return reason
	}

	if held := s.HeldUninstall(addon); held != nil {
		return held.Message
	}

	return ""
}

// SkipReason returns why the file that defines the named add-on was skipped, or "". A skipped copy does not count.
func (s *GitSyncStatus) SkipReason(addon string) string {
	if i := slices.IndexFunc(s.Invalid, func(f InvalidFile) bool { return f.Addon == addon && !f.Duplicate }); i >= 0 {
		return s.Invalid[i].Message
	}

	return ""
}

// HeldUninstall returns the named Addon's entry of status.heldUninstalls, or nil.
func (s *GitSyncStatus) HeldUninstall(addon string) *HeldUninstall {
	i := slices.IndexFunc(s.HeldUninstalls, func(h HeldUninstall) bool { return h.Addon == addon })
	if i < 0 {
		return nil
	}

	return &s.HeldUninstalls[i]
}

// InProgress reports whether the uninstall has neither finished nor been reverted.
func (r UninstallRecord) InProgress() bool { return r.FinishedAt == nil && !r.Reverted }

// DefinedIn returns the file and commit that the Addon was last updated from. Both are empty
// for an Addon that does not come from git.
func (a *Addon) DefinedIn() (file, commit string) {
	source := a.Annotations[AnnotationSource]
	if i := strings.LastIndex(source, "@"); i >= 0 {
		return source[:i], source[i+1:]
	}
	return source, ""
}

// SourcePinned reports whether the Addon's GitSync chose the commit of source.git.
func (a *Addon) SourcePinned() bool { return strings.Contains(a.Annotations[AnnotationPin], "@") }
