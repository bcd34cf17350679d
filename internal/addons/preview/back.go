package preview

import (
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"sync"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/promotion/follow"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
)

// This file compares the source with earlier releases: the one that a rollback undid, and those that a revert
// returns to.

// nextDefinition stands in status.definitionHash for a definition that the GitSync has not written yet.
const nextDefinition = "next"

// definitionTimeout bounds how long an unavailable repository delays the plan of a requested rollback.
const definitionTimeout = 3 * time.Second

// definitionToHold identifies the source as it is during a requested rollback, with any change that is waiting. If the
// result is not a Rendered.Definition, the first render after the rollback supplies that.
func (pv *Previewer) definitionToHold(ctx context.Context, a *addons.Addon, before *stored) string {
	if a.Annotations[addons.AnnotationNewerWaits] != "" {
		return nextDefinition
	}
	// A chart repository is not queried, because the version that a range resolves to is not part of a definition.
	if a.Spec.Source.Helm == nil {
		ctx, cancel := context.WithTimeout(ctx, definitionTimeout)
		defer cancel()

		if rendered, err := pv.Sources.Render(ctx, withHelmState(a), before.renders...); err == nil {
			return rendered.Definition
		}
	}

	return pv.specHash(a)
}

// specHash identifies the fields of the spec that shape the render.
func (pv *Previewer) specHash(a *addons.Addon) string {
	fields, _ := json.Marshal(follow.WithContent(addons.AddonSpec{}, *a.Spec.WithoutWaivers())) // a spec was decoded from JSON, so encoding cannot fail
	return pv.Store.Hash(fields)
}

// awaitsNewest reports whether a person has rolled back an add-on whose spec is not from the newest commit. The GitSync
// then returns it to that commit, which is no new change.
func awaitsNewest(a *addons.Addon) bool {
	return a.Status.Rollback != nil && !a.Status.Rollback.Automatic && a.Annotations[addons.AnnotationNewerWaits] != ""
}

// rejected reports whether the source still has the revision that a rollback undid, or the one that was waiting at
// that time. New content alone does not make a new revision, because a referenced Secret or ConfigMap may have
// changed for an unrelated reason.
func (pv *Previewer) rejected(a *addons.Addon, rendered source.Rendered) bool {
	s := &a.Status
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

	if awaitsNewest(a) || promotion.OnlyVariablesChanged(a) || s.DefinitionHash == nextDefinition || s.DefinitionHash == pv.specHash(a) {
		return true
	}
	return s.DefinitionHash != "" && s.DefinitionHash == rendered.Definition && !replacesRejectedChart(s, target, rendered)
}

// replacesRejectedChart reports whether the rollback undid a new chart version, and the version range has since
// resolved to another one.
func replacesRejectedChart(s *addons.AddonStatus, target addons.ReleaseRecord, rendered source.Rendered) bool {
	// A commit or an artifact also changes with other add-ons' files.
	if _, digest := addons.SplitArtifact(rendered.Revision); digest != "" || rendered.Revision == rendered.Version {
		return false
	}
	if !s.Rollback.Automatic && rendered.Revision == s.Revision { // the version that is held already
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
			render, _ := p.Store.Render(ctx, p.addon.Name, storage.Digest(r.Render))
			all = append(all, render.Set.Objects...)
		}
		return all
	})
	return func(o manifest.Object) bool {
		return slices.ContainsFunc(earlier(), func(e manifest.Object) bool { return e.ID() == o.ID() && reflect.DeepEqual(e.Object, o.Object) })
	}
}
