package gitsync

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/attribution"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/promotion/follow"
)

// This file keeps a GitSync from releasing a change that waits.

// bypassError explains why g cannot take over an Addon whose definition is in the given file.
func bypassError(file string, a *addons.Addon, g *addons.GitSync) error {
	return fmt.Errorf("%s: Addon %s may have a waiting change, and GitSync %s lacks the follow or windows that hold it: "+
		"add those, approve the change with `fairlead addon sync %[2]s`, or delete the Addon, which retains its objects", file, a.Name, g.Name)
}

// postponeMove retains an Addon whose definition moved to a GitSync that would apply its waiting change at once. It
// reports whether it did so.
func (p *plan) postponeMove(r removal) (bool, error) {
	all, err := p.findUnread()
	for _, u := range all {
		if u.Name != r.addon.Name || r.uninstalls() {
			continue
		}

		if g := p.otherReader(u.Path); g != nil && promotion.BypassesHolds(g, r.addon) {
			p.retained = append(p.retained, addons.InvalidFile{File: u.Path, Addon: u.Name, Message: bypassError(u.Path, r.addon, g).Error()})
			return true, nil
		}
	}
	return false, err
}

// rolledBackByPerson reports whether a person is rolling a back, or did so after the last sync of its source. Only a
// new commit may then change its definition, and not the end of an earlier commit's soak. a may be nil.
func rolledBackByPerson(a *addons.Addon) bool {
	if a == nil {
		return false
	}
	if _, requested := a.RollbackRequest(); requested || a.Status.Rollback != nil {
		return requested || !a.Status.Rollback.Automatic
	}
	// A new commit clears status.rollback, although it may have to wait.
	for _, e := range slices.Backward(a.Status.History) {
		if e.Purpose != addons.PurposeHeal && !attribution.Unplanned(e) {
			return e.Purpose == addons.PurposeRollback && e.Who != ""
		}
	}
	return false
}

// changesOnlyVariables returns the value of promotion.AnnotationVariablesOnly for an Addon that gets the definition f.
func (p *plan) changesOnlyVariables(ctx context.Context, f *checkout.File, a *addons.Addon) (string, error) {
	if !f.NeedsCluster() || !rolledBackByPerson(a) {
		return "", nil
	}

	// Without the earlier commit, as after a force push, the rollback stands.
	_, defined := a.DefinedIn()

	files, err := p.tip.Repo.Files(ctx, defined)
	if errors.As(err, new(*git.NotFoundError)) {
		return "true", nil
	}

	if err != nil {
		return "", err
	}

	identify := func(spec addons.AddonSpec, files fs.FS) string {
		from, _ := follow.Inputs(ctx, &spec, "", p.source.OwnFiles(p.sync, &spec, files)) // the caller notices if ctx has ended
		source, _ := json.Marshal(spec.Source)                                            // the spec was decoded from JSON

		return string(source) + promotion.Encode(sets.KeySet(from.Inputs))
	}

	spec, _ := follow.Definition(files, a, p.tip.Scope)
	was := identify(spec, files)

	// The new text with the earlier variables shows what the definition and its files have changed.
	switch edited := f.In(p.tip.Clusters(files), p.tip.Cluster); {
	case identify(f.Definition.Spec, p.tip.FS) == was: // as for a suspension
		return a.Annotations[promotion.AnnotationVariablesOnly], ctx.Err()
	case edited.Err == nil && identify(edited.Definition.Spec, p.tip.FS) == was:
		return "true", ctx.Err()
	}

	return "", ctx.Err()
}
