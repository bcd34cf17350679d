package addon

import (
	"context"
	"errors"
	"io/fs"
	"regexp"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/attribution"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/source"
)

// This file gathers the facts from which attribution.Choose picks a plan's commit.

// historyTimeout bounds a lookup in the history of a source. It can be short, because the render has just fetched the
// commit into the git cache.
const historyTimeout = 2 * time.Second

var commitID = regexp.MustCompile(`^[0-9a-f]{40}$`)

// change is what a plan applies.
type change struct {
	// commit is the commit of source.git that was read. Any other text, such as a chart's version, means none.
	commit string
	// rollbackTo is the number of the release that the plan restores, or 0.
	rollbackTo int32
	// maintains is true if the plan applies the running release's content, as to correct drift.
	maintains bool
}

// attributePlan chooses the commit of the plan that was made for o.
func (a *Activities) attributePlan(ctx context.Context, o *addons.Addon, observed *preview.Preview) addons.Attribution {
	planned := change{commit: observed.Commit, rollbackTo: observed.Rollback.Revision}
	planned.maintains = observed.Render.Content == o.Status.AppliedHash && observed.Lifecycle != preview.Upgrade

	// A resumed sync retains its commit, whichever commits have arrived since.
	if sync := o.Status.Sync; sync != nil && sync.Hash == observed.Render.Content && sync.RollbackTo == planned.rollbackTo {
		if sync.Attribution.Commit != "" {
			return sync.Attribution
		}

		o = asPinned(o, sync)
	}

	return a.attribute(ctx, o, planned)
}

// asPinned returns o with the commit that had last changed it when the sync began.
func asPinned(o *addons.Addon, sync *addons.SyncProgress) *addons.Addon {
	if sync.DefinedBy != "" {
		o = o.DeepCopy()
		metav1.SetMetaDataAnnotation(&o.ObjectMeta, attribution.Annotation, sync.DefinedBy)
	}

	return o
}

func (a *Activities) attribute(ctx context.Context, o *addons.Addon, c change) addons.Attribution {
	if !commitID.MatchString(c.commit) {
		c.commit = ""
	}

	facts := attribution.FactsOf(o, c.commit)

	switch {
	case c.rollbackTo > 0:
		restored, _ := o.Status.FindRelease(c.rollbackTo)

		return addons.Attribution{Commit: restored.Commit}
	case c.maintains:
		return addons.Attribution{Commit: facts.Running.Commit}
	case facts.SourceMoved() && !facts.SourceInGitSync:
		changedBy, err := a.lastFileChange(ctx, o, facts.Running.Source, c.commit)
		if err != nil { // a name in the history is no reason to delay a sync
			return addons.Attribution{}
		}

		facts.FilesChangedBy = changedBy
	}

	return attribution.Choose(facts)
}

// lastFileChange returns the last commit up to tip that changed the add-on's files, so that the result does not depend
// on when the source was polled. It returns "" if they are the same at the commit `running`, which may be empty.
//
// The result is tip if it does not descend from `running`, as for a first install, a return to an earlier commit or
// another repository. It returns an error if the history cannot be read in time.
func (a *Activities) lastFileChange(ctx context.Context, o *addons.Addon, running, tip string) (string, error) {
	if !commitID.MatchString(running) {
		return tip, nil
	}

	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()

	repo, err := a.Previewer.Sources.Repository(ctx, o)
	if err != nil {
		return "", err
	}

	fingerprint := func(files fs.FS) string { return attribution.Fingerprint(source.Content(ctx, &o.Spec, files)) }
	before, beforeErr := repo.Files(ctx, running)
	now, nowErr := repo.Files(ctx, tip)

	readErr := errors.Join(beforeErr, nowErr)
	if readErr == nil && fingerprint(before) == fingerprint(now) {
		return "", nil
	}

	// An interrupted fingerprint looks like a change.
	if err := ctx.Err(); err != nil {
		return "", err
	}

	// A repository that lacks the running commit, as after a force push, is not a failure.
	if descends, err := repo.IsAncestor(ctx, running, tip); !descends {
		return tip, err
	}

	if readErr != nil {
		return "", readErr
	}

	// The usual push has one commit, and needs no search.
	if single, _ := repo.IsParent(ctx, running, tip); single {
		return tip, nil
	}

	id, _, err := repo.Arrival(ctx, tip, fingerprint)

	return id, err
}
