package addon

import (
	"math"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/state"
	"example.com/fairlead/temporal/wire"
)

// toStatus converts the workflow's status to an API status. It leaves the list fields, such as the objects, hooks
// and plan items, empty, because the workflow does not carry them.
func toStatus(w wire.AddonStatus) addons.AddonStatus {
	s := addons.AddonStatus{
		Phase:                addons.Phase(w.Phase),
		Message:              w.Message,
		Warning:              w.Warning,
		Uncorrectable:        w.Uncorrectable,
		UncorrectableObjects: toUncorrectable(w.UncorrectableObjects),
		ReleaseRevision:      w.ReleaseRevision,
		ObservedGeneration:   w.ObservedGeneration,
		ObservedInputs:       w.ObservedInputs,
		Sequence:             w.Sequence,
		NextTry:              toTime(w.NextTry),
		Missing:              slices.Collect(strings.FieldsSeq(w.Missing)),
		Hold:                 toHold(w.Hold),
		Revision:             w.Revision,
		Plan:                 toPlan(w),
		Adopted:              w.Adopted,
		AppliedHash:          w.AppliedHash,
		LastSynced:           toTime(w.LastSynced),
		AppliedSyncRequest:   w.AppliedSyncRequest,
		Sync:                 toProgress(w.Sync),
		DefinitionHash:       w.Definition,
		EjectRefusal:         w.EjectRefusal,

		ObservedResourceVersion: w.ObservedResourceVersion,
	}
	if t := w.Tests; t.Result != "" {
		s.Tests = &addons.TestStatus{Result: addons.TestResult(t.Result), Message: t.Message, Run: t.Run, RollsBack: t.RollsBack}
	}

	if h := w.ReleaseHealth; h.Result != "" {
		s.ReleaseHealth = &addons.ReleaseHealth{Result: addons.ReleaseHealthResult(h.Result), Message: h.Message, Deadline: fromUnix(h.Deadline)}
	}

	if w.WaitingFor != "" {
		s.Summary = &addons.Summary{WaitingFor: w.WaitingFor}
	}
	if w.Version != "" || w.Digest != "" {
		s.Resolved = &addons.Resolved{Version: w.Version, Digest: w.Digest, Commit: w.Commit}
	}
	if w.Sets != (wire.AddonSets{}) {
		s.Sets = &addons.Sets{Plan: w.Sets.Plan, Render: w.Sets.Render, Inventory: w.Sets.Inventory}
	}
	if w.Rollback.Revision > 0 {
		s.Rollback = new(addons.RollbackStatus(w.Rollback))
	}
	if w.Health.Status != "" {
		s.Health = &addons.Health{
			Status: addons.HealthStatus(w.Health.Status), Message: w.Health.Message, Cause: addons.PodFailure(w.Health.Cause),
			Pods: addons.PodsCause(w.Health.Pods), Advisory: w.Health.Advisory, Inferred: addons.Inference(w.Health.Inferred),
		}
	}

	return s
}

func toPlan(w wire.AddonStatus) *addons.Plan {
	if w.PlanHash == "" && w.Counts == (wire.AddonCounts{}) {
		return nil
	}
	return &addons.Plan{
		Hash: w.PlanHash, Risk: w.Risk, Approval: addons.ApprovalKind(w.Approval), Create: w.Counts.Create, Update: w.Counts.Update, Replace: w.Counts.Replace,
		Prune: w.Counts.Prune, Unchanged: w.Counts.Unchanged, Unverified: w.Counts.Unverified, Attribution: toAttribution(w.Attribution),
	}
}

func toProgress(w *wire.AddonSync) *addons.SyncProgress {
	if w == nil {
		return nil
	}

	return &addons.SyncProgress{
		RollbackTo: w.RollbackTo, HealthyBy: fromUnix(w.HealthyBy),
		ID: w.ID, Lifecycle: w.Lifecycle, Hash: w.Hash, PlanHash: w.PlanHash,
		Who: w.Approver.Name, Verified: w.Approver.Verified,
		Pre: toInt32(w.Pre), Applied: w.Applied, Post: toInt32(w.Post), Tidied: w.Tidied, Attempt: toInt32(w.Attempt),
		Plan: w.Plan, Render: w.Render, Revision: w.Revision, Commit: w.Commit, Generation: w.Generation,
		Changes: w.Changes, Writing: w.Writing, Failure: w.Failure,
		Next: w.Next, NextGeneration: w.NextGeneration, NextHash: w.NextHash,
		HealthTimeoutSeconds: w.HealthTimeout, Unchecked: w.Unchecked, StopCause: w.StopCause, Retained: w.Retained,
		Attribution: toAttribution(w.Attribution), DefersPostSync: w.DefersPostSync,
	}
}

// fromStatus is the inverse of toStatus.
func fromStatus(s *addons.AddonStatus) wire.AddonStatus {
	w := wire.AddonStatus{
		Sequence:             s.Sequence,
		Phase:                string(s.Phase),
		Message:              s.Message,
		Warning:              state.OtherWarnings(s),
		Uncorrectable:        s.Uncorrectable,
		UncorrectableObjects: fromUncorrectable(s.UncorrectableObjects),
		Missing:              strings.Join(s.Missing, " "),
		ReleaseRevision:      s.ReleaseRevision,
		ObservedGeneration:   s.ObservedGeneration,
		ObservedInputs:       s.ObservedInputs,
		Revision:             s.Revision,
		Adopted:              s.Adopted,
		AppliedHash:          s.AppliedHash,
		AppliedSyncRequest:   s.AppliedSyncRequest,
		Sync:                 fromProgress(s.Sync),
		Hold:                 FromHold(s.Hold),
		Definition:           s.DefinitionHash,
		EjectRefusal:         s.EjectRefusal,

		ObservedResourceVersion: s.ObservedResourceVersion,
	}
	if t := s.Tests; t != nil {
		w.Tests = wire.AddonTests{Result: string(t.Result), Message: t.Message, Run: t.Run, RollsBack: t.RollsBack}
	}

	if h := s.ReleaseHealth; h != nil {
		w.ReleaseHealth = wire.AddonReleaseHealth{Result: string(h.Result), Message: h.Message, Deadline: toUnix(h.Deadline)}
	}

	if s.Summary != nil {
		w.WaitingFor = s.Summary.WaitingFor
	}
	if s.Resolved != nil {
		w.Version, w.Digest, w.Commit = s.Resolved.Version, s.Resolved.Digest, s.Resolved.Commit
	}
	if p := s.Plan; p != nil {
		w.PlanHash, w.Risk = p.Hash, p.Risk
		w.Approval = string(p.Approval)
		w.Attribution = fromAttribution(p.Attribution)
		w.Counts = wire.AddonCounts{
			Create: p.Create, Update: p.Update, Replace: p.Replace,
			Prune: p.Prune, Unchanged: p.Unchanged, Unverified: p.Unverified,
		}
	}
	if s.Sets != nil {
		w.Sets = wire.AddonSets{Plan: s.Sets.Plan, Render: s.Sets.Render, Inventory: s.Sets.Inventory}
	}
	if s.Rollback != nil {
		w.Rollback = wire.AddonRollback(*s.Rollback)
	}
	if s.Health != nil {
		w.Health = HealthOf(*s.Health)
	}
	if s.NextTry != nil {
		w.NextTry = s.NextTry.UTC()
	}
	if s.LastSynced != nil {
		w.LastSynced = s.LastSynced.UTC()
	}
	return w
}

func fromProgress(s *addons.SyncProgress) *wire.AddonSync {
	if s == nil {
		return nil
	}

	return &wire.AddonSync{
		RollbackTo: s.RollbackTo, HealthyBy: toUnix(s.HealthyBy),
		ID: s.ID, Lifecycle: s.Lifecycle, Hash: s.Hash, PlanHash: s.PlanHash,
		Approver: wire.Approver{Name: s.Who, Verified: s.Verified},
		Pre:      int(s.Pre), Applied: s.Applied, Post: int(s.Post), Tidied: s.Tidied, Attempt: int(s.Attempt),
		Plan: s.Plan, Render: s.Render, Revision: s.Revision, Commit: s.Commit, Generation: s.Generation,
		Changes: s.Changes, Writing: s.Writing, Failure: s.Failure,
		Next: s.Next, NextGeneration: s.NextGeneration, NextHash: s.NextHash,
		HealthTimeout: s.HealthTimeoutSeconds, Unchecked: s.Unchecked, StopCause: s.StopCause, Retained: s.Retained,
		Attribution: fromAttribution(s.Attribution), DefersPostSync: s.DefersPostSync,
	}
}

func toAttribution(w wire.AddonAttribution) addons.Attribution {
	return addons.Attribution{Commit: w.Commit, Cause: addons.ChangeCause(w.Cause)}
}

func fromAttribution(a addons.Attribution) wire.AddonAttribution {
	return wire.AddonAttribution{Commit: a.Commit, Cause: string(a.Cause)}
}

// matchesStored reports whether the stored status equals what publishing w would write. It compares only the
// fields that the workflow carries: converting the stored status to the workflow's type and back drops the others.
func matchesStored(stored *addons.AddonStatus, w wire.AddonStatus) bool {
	was, is := toStatus(fromStatus(stored)), toStatus(w)
	is.Fit()
	is.LastSynced = was.LastSynced                     // a workflow task that runs again has a later clock
	is.UncorrectableObjects = was.UncorrectableObjects // an old CRD drops them, and the message has the same content
	is.Summary = was.Summary                           // Summarize has completed the stored one

	return equality.Semantic.DeepEqual(was, is)
}

func toTime(t time.Time) *metav1.Time {
	if t.IsZero() {
		return nil
	}
	// The API server stores whole seconds. Truncate, so that the time compares equal to the stored one.
	m := metav1.NewTime(t.Truncate(time.Second))
	return &m
}

// fromUnix and toUnix convert between the workflow's Unix times, where 0 means none, and those of the API.
func fromUnix(seconds int64) *metav1.Time {
	if seconds == 0 {
		return nil
	}

	return new(metav1.Unix(seconds, 0))
}

func toUnix(t *metav1.Time) int64 {
	if t == nil {
		return 0
	}

	return t.Unix()
}

func toInt32(n int) int32 {
	return int32(min(max(n, 0), math.MaxInt32)) // #nosec G115 -- n is clamped to the range of int32
}
