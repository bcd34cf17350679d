package follow

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/attribution"
	"example.com/fairlead/internal/addons/promotion"
)

// Record waits longer for git if the add-on is Synced, because that status may be the last one for a long time.
const recordTimeout, recordSyncedTimeout = 2 * time.Second, 20 * time.Second

// Record sets next.Content and next.Rendered, where next is the status that replaces a.Status. previewed is the digest
// of the render that next describes, or "". If git cannot be read, Record returns the error, and the histories show
// that they are out of date. Without r.Sources it records nothing.
func (r Reader) Record(ctx context.Context, a *addons.Addon, next *addons.AddonStatus, previewed string, now time.Time) (err error) {
	if r.Sources == nil {
		return nil
	}
	next.Content = cmp.Or(a.Status.Content.DeepCopy(), &addons.ContentHistory{Partial: a.Status.Adopted})
	next.Rendered = a.Status.Rendered.DeepCopy()
	if next.ObservedGeneration == a.Generation && a.DeletionTimestamp.IsZero() {
		err = r.appendVersion(ctx, a, next, previewed, now)
	}
	for _, h := range []*addons.ContentHistory{next.Content, next.Rendered} {
		if h == nil {
			continue
		}
		if err != nil && next.Phase == addons.PhaseSynced {
			h.ObservedGeneration = 0 // the release may not have the content of the last record
		}
		promotion.RecordPhase(a, next, h)
	}

	return err
}

// KeysOf returns the keys that the newest render in next.Rendered has read from ConfigMaps.
func (r Reader) KeysOf(ctx context.Context, a *addons.Addon, next *addons.AddonStatus) ([]addons.SuppliedKeys, error) {
	if len(referencesOf(&a.Spec, "")) == 0 {
		return nil, nil
	}

	render, err := r.stored(ctx, a, next.Rendered.Render)
	if err != nil {
		return nil, err
	}

	keys, _, err := r.readKeys(ctx, a, render.Variables)

	return keys, err
}

func (r Reader) appendVersion(ctx context.Context, a *addons.Addon, next *addons.AddonStatus, previewed string, now time.Time) error {
	timeout := recordTimeout
	if next.Phase == addons.PhaseSynced {
		timeout = recordSyncedTimeout
	}
	chart, commit := sourceOf(a, next, previewed != "")
	read := sync.OnceValues(func() (Source, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return Read(ctx, r.Sources, a, chart, commit)
	})
	if next.Rendered == nil {
		if err := r.migrate(ctx, a, next, read, now); err != nil {
			return err
		}
	}
	h := next.Content
	known := commit != "" || a.Spec.Source.Git == nil
	if !known || h.ObservedGeneration != a.Generation || h.Chart != chart || h.SourceCommit != commit {
		from, err := read()
		if err != nil {
			return err
		}
		appendContent(a, next, from, now)
		h.Chart = from.Chart
	}
	if previewed == "" || rollingBack(a, next) {
		return nil
	}
	return r.appendRendered(ctx, a, next, previewed, read, now)
}

// migrate starts the rendered history. It also shortens the digests of the credentials that 0.5.0 did not recognize.
func (r Reader) migrate(ctx context.Context, a *addons.Addon, next *addons.AddonStatus, read func() (Source, error), now time.Time) error {
	from, err := read()
	if err != nil {
		return err
	}
	credentials := sets.KeySet(from.Inputs)
	maps.DeleteFunc(credentials, func(d promotion.Digest, _ sets.Empty) bool { return d != d.Narrowed() })
	promotion.Narrow(next.Content, credentials, sets.KeySet(from.Inputs))
	history, err := r.historyOfReleases(ctx, a, from, now)
	if err == nil {
		next.Rendered = history
	}
	return err
}

func appendContent(a *addons.Addon, next *addons.AddonStatus, from Source, now time.Time) {
	h := next.Content
	content := sets.KeySet(from.Inputs)
	unchanged := isLast(h, content)
	if skipped := promotion.Decode(a.Annotations[addons.AnnotationSkipped]); len(skipped) > 0 && h.ObservedGeneration < a.Generation && !unchanged {
		promotion.Append(h, content.Union(skipped), now)
	}
	promotion.Append(h, content, now)
	if !unchanged {
		h.Records[len(h.Records)-1].Commit = promotion.ShortCommit(a)

		// Followers match records by this field, so it must not be the same for all unknown commits.
		if changedBy := a.Annotations[attribution.Annotation]; changedBy != attribution.Unknown {
			h.Records[len(h.Records)-1].ChangedBy = fmt.Sprintf("%.12s", changedBy)
		}
	}

	// The last render still describes the add-on after an edit such as a suspension, but not after new content.
	if unchanged && next.Rendered.ObservedGeneration == h.ObservedGeneration && h.ObservedGeneration != 0 {
		next.Rendered.ObservedGeneration = a.Generation
	} else {
		next.Rendered.ObservedGeneration = 0
	}
	h.ObservedGeneration = a.Generation
	h.SourceCommit = from.Commit
}

// rollingBack reports whether a status describes the render of an earlier release instead of the source's.
func rollingBack(a *addons.Addon, next *addons.AddonStatus) bool {
	restores := func(s *addons.AddonStatus) bool { return s.Sync != nil && s.Sync.RollbackTo > 0 }
	_, requested := a.RollbackRequest()
	return requested || restores(next) || restores(&a.Status) && next.Rollback != nil
}

// sourceOf returns the chart and the commit of source.git that a status is about. The commit is empty if only git knows it.
func sourceOf(a *addons.Addon, s *addons.AddonStatus, hasRender bool) (chart, commit string) {
	chart = ChartOf(&a.Spec, s.Revision)

	// Without a render, as after an error, the status may still name an earlier artifact. Only the registry then knows.
	mayBeEarlier := !hasRender && s.Phase != addons.PhaseSynced && s.Sync == nil
	if mayBeEarlier && a.Spec.Source.OCI != nil {
		chart = ChartOf(&a.Spec, "")
	}

	if _, requested := a.RollbackRequest(); requested || s.Rollback != nil {
		chart = ChartOf(&a.Spec, s.Content.Chart) // the status has the revision of the rollback
	}
	if s.Phase == addons.PhaseSynced && s.Resolved != nil {
		commit = s.Resolved.Commit
	}
	if from := a.Spec.Source.Git; from != nil && from.Revision == s.Content.SourceCommit {
		commit = cmp.Or(commit, from.Revision)
	}
	return chart, commit
}

func isLast(h *addons.ContentHistory, content promotion.Content) bool {
	return len(h.Records) > 0 && h.Records[len(h.Records)-1].Digests == promotion.Encode(content)
}
