package rollout

import (
	"cmp"
	"strings"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// RecordProvenance updates the provenance of the releases in next, the status that replaces a.Status.
func RecordProvenance(a *addons.Addon, next *addons.AddonStatus, now time.Time) {
	first, last, _ := strings.Cut(a.Annotations[addons.AnnotationPrevious], "..")
	was, is := a.Status.CurrentRelease(), next.CurrentRelease()
	for i := range next.Releases {
		release := &next.Releases[i]
		p := &release.Provenance
		if first != "" && p.FirstCommit == first {
			p.LastCommit = last
		}
		switch {
		case undone(release, next), release.HealthySince != nil: // rolled back, or still running
			p.HealthySeconds = 0
		case was != nil && release.Number == was.Number && passing(a, was) && replacedWhileHealthy(was, next):
			p.HealthySeconds = max(int64(now.Sub(healthySince(was))/time.Second), 1)
		}
	}
	if is != nil && next.Phase == addons.PhaseSynced && next.ObservedGeneration == a.Generation {
		_, is.Provenance.FirstCommit = a.DefinedIn()
		is.Provenance.LastCommit = ""
		is.Provenance.SourceCommit = cmp.Or(next.Resolved, &addons.Resolved{}).Commit
	}
}

// undone reports whether the current rollback goes back past the release.
func undone(release *addons.ReleaseRecord, s *addons.AddonStatus) bool {
	// The rollback's own record is newer than its target too, but it has the target's content.
	if s.Rollback == nil || release.Number <= s.Rollback.Revision {
		return false
	}
	target, _ := s.FindRelease(s.Rollback.Revision)
	return release.Hash != target.Hash
}

// replacedWhileHealthy reports whether other content is being applied over the release, or has been. The health in
// s was checked just before.
func replacedWhileHealthy(release *addons.ReleaseRecord, s *addons.AddonStatus) bool {
	replaced := s.AppliedHash != release.Hash || s.Sync != nil && s.Sync.Hash != release.Hash
	return replaced && s.Health != nil && s.Health.Status == addons.HealthHealthy
}
