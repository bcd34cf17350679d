package look

import (
	"context"
	"reflect"
	"slices"
	"sync"

	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/setstore"
	"example.com/fairlead/activities/addon/source"
	addons "example.com/fairlead/api/addons/v1alpha1"
)

// This file compares the source with earlier releases: the one that a rollback undid, and those that a revert
// returns to.

// rejected reports whether the source still has the revision that a rollback undid. New content alone does not
// make a new revision, because a referenced Secret or ConfigMap may have changed for an unrelated reason.
func rejected(s *addons.AddonStatus, rendered source.Rendered) bool {
	if s.Rollback == nil {
		return false
	}
	target, _ := s.FindRelease(s.Rollback.Revision)
	restored := s.AppliedHash
	if s.Sync != nil && s.Sync.RollbackTo > 0 && (s.Rollback.Automatic || s.Sync.Applied) {
		restored = target.Hash
	}
	switch rendered.Content {
	case restored:
		return false
	case s.Rollback.SourceHash:
		return true
	}
	return s.DefinitionHash != "" && s.DefinitionHash == rendered.Definition && !replacesRejectedChart(s, target, rendered)
}

// replacesRejectedChart reports whether the rollback undid a new chart version, and the version range has since
// resolved to another one.
func replacesRejectedChart(s *addons.AddonStatus, target addons.ReleaseRecord, rendered source.Rendered) bool {
	if rendered.Revision == rendered.Version { // a commit, which also changes with other add-ons' files
		return false
	}
	for _, r := range slices.Backward(s.Releases) {
		if r.Hash == s.Rollback.SourceHash {
			return r.Revision != target.Revision && r.Revision != rendered.Revision
		}
	}
	return false
}

// reverts returns a function for plan.Request.Reverts. It reads the stored releases at its first call, which
// happens only if the cluster refuses an object.
func (p *planning) reverts(ctx context.Context) func(manifest.Object) bool {
	releases := slices.DeleteFunc(p.addon.Status.ReleaseHistory(), func(r addons.ReleaseRecord) bool { return r.Outcome != addons.OutcomeSucceeded })
	if slices.ContainsFunc(releases, func(r addons.ReleaseRecord) bool { return r.Hash == p.rendered.Content }) {
		return func(manifest.Object) bool { return true }
	}
	earlier := sync.OnceValue(func() (all []manifest.Object) {
		for _, r := range releases {
			// An unreadable render has no objects, so the refusal then fails the plan.
			render, _ := p.Store.Render(ctx, p.addon.Name, setstore.Digest(r.Render))
			all = append(all, render.Set.Objects...)
		}
		return all
	})
	return func(o manifest.Object) bool {
		return slices.ContainsFunc(earlier(), func(e manifest.Object) bool { return e.ID() == o.ID() && reflect.DeepEqual(e.Object, o.Object) })
	}
}
