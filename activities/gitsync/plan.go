package gitsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/lru"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/attribution"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/definition"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/promotion/follow"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/kube/unreadable"
)

// plan holds the changes that make the cluster match a commit. After apply, it also holds their outcome.
type plan struct {
	sync     *addons.GitSync
	source   *checkout.Source
	tip      *checkout.Checkout
	commit   git.Summary
	existing map[string]*addons.Addon
	// syncs holds all GitSyncs by name.
	syncs map[string]*addons.GitSync
	// revisions caches the commits of branches and tags.
	revisions map[string]string
	digests   *lru.Cache
	now       time.Time
	// clusterName is Activities.ClusterName.
	clusterName string
	// history returns the tip's recent history. fastForward reports whether the last synced commit is an
	// ancestor of the tip. Both fetch from git on first use.
	history     func() (*git.History, error)
	fastForward func() (bool, error)
	// findUnread returns the definition files that this GitSync does not read, such as those outside its folder.
	// It searches the whole commit on first use.
	findUnread func() ([]checkout.Unread, error)
	// followed returns the reports of the followed clusters. It asks them on first use.
	followed func() ([]promotion.Report, error)
	// predictor renders the commits that wait for those clusters.
	predictor follow.Predictor
	// planUninstall is Activities.PlanUninstall.
	planUninstall request.UninstallPlanner

	writes   []write
	removals []removal
	pending  *addons.PendingRemoval
	held     []addons.HeldUninstall
	invalid  []addons.InvalidFile
	// These two lists hold definition files that are in the repository but that the sync does not read, such as
	// those in an excluded folder. `retained` has the files that prevent the removal of an existing Addon.
	// `unread` has the others, which are only reported in the status.
	retained, unread []addons.InvalidFile
	// deleting names the definitions that cannot be applied yet, because an Addon of the same name is still being
	// deleted.
	deleting []string
	// reverts are the Addons that are being uninstalled although their definition has been restored. Their
	// uninstall must be stopped.
	reverts []*addons.Addon

	// applied, removed and reverted name the writes, removals and reverts that succeeded.
	applied, removed, reverted []string
	// reason and err describe why the sync failed, either during planning or while applying a change. If several
	// changes failed, they describe the last one.
	reason string
	err    error
}

// write is a planned create or update of an Addon. current is nil for a create.
type write struct {
	file    string
	current *addons.Addon
	name    string
	spec    addons.AddonSpec
	pin     string
	// commit is the tip, unless that must wait and an earlier commit has soaked. newerWaits is then the value of
	// addons.AnnotationNewerWaits.
	commit, newerWaits string
	summary            git.Summary
	// skipped is the value of addons.AnnotationSkipped, or "".
	skipped string
	// hold lists the files for addons.AnnotationPruneWaitsFor. If it is empty, the annotation is left as it is.
	hold []string
	// unchangedSince is the value of addons.AnnotationUnchangedSince, or "".
	unchangedSince string
	// changedBy is the value of attribution.Annotation, or "".
	changedBy string
	// superseded is the value of attribution.SupersededAnnotation, or "".
	superseded string
	// suspension is the value of attribution.SuspensionAnnotation. If it is "", the annotation is left as it is.
	suspension string
	// variablesOnly is the value of promotion.AnnotationVariablesOnly, or "".
	variablesOnly string
	// tips is the value of annotationTips. If it is "", the annotation is left as it is.
	tips string
}

// planFrom compares the tip of the branch with the given Addons. They are read before git, so none of them comes from
// a newer commit than the tip. They may be shared with the cache, so a plan must not modify them.
func (a *Activities) planFrom(ctx context.Context, g *addons.GitSync, all []addons.Addon) *plan {
	p := &plan{sync: g, source: a.source, digests: a.digests, now: a.Clock.Now(), clusterName: a.ClusterName, planUninstall: a.PlanUninstall}
	p.existing, p.syncs, p.revisions = map[string]*addons.Addon{}, map[string]*addons.GitSync{}, map[string]string{}
	p.followed = a.followedReports(ctx, p)
	p.predictor = follow.Predictor{Reader: follow.Reader{Sources: a.Sources, Store: a.Store}, Cache: a.predictions}
	var syncs addons.GitSyncList
	if err := a.client.List(ctx, &syncs); err != nil {
		return &plan{sync: g, reason: reasonApplyFailed, err: err}
	}
	for i := range all {
		p.existing[all[i].Name] = &all[i]
	}
	for i := range syncs.Items {
		p.syncs[syncs.Items[i].Name] = &syncs.Items[i]
	}
	var err error
	if p.tip, err = a.source.Open(ctx, g); err != nil {
		return &plan{sync: g, reason: reasonFetchFailed, err: err}
	}
	if p.tip.FolderMissing {
		return &plan{sync: g, reason: reasonPathNotFound, err: fmt.Errorf("branch %s has no folder %s; no Addon was removed", p.tip.Branch, g.Folder())}
	}
	if err := p.compare(ctx); err != nil {
		return &plan{sync: g, reason: reasonFetchFailed, err: err}
	}
	return p
}

func (p *plan) hasWork() bool {
	return len(p.writes)+len(p.removals)+len(p.reverts)+len(p.misannounced()) > 0 || p.releasesPrunes()
}

func (p *plan) compare(ctx context.Context) (err error) {
	if p.commit, err = p.tip.Repo.Describe(ctx, p.tip.Commit); err != nil {
		return err
	}
	p.findUnread = sync.OnceValues(p.tip.Elsewhere)
	p.history = sync.OnceValues(func() (*git.History, error) {
		h, err := p.tip.Repo.History(ctx, p.tip.Commit)
		if large := new(fetch.TooLargeError); errors.As(err, &large) {
			// Continue with an empty history. Uninstalling requires a trailer in the message of the commit that
			// deleted the definition. No such commit will be found, so a removed Addon's objects are retained.
			return &git.History{}, nil
		}
		return h, err
	})
	p.fastForward = sync.OnceValues(func() (bool, error) { return p.onBranch(ctx, p.sync.Status.Commit) })
	for i := range p.tip.Files {
		f := &p.tip.Files[i]
		current := p.existing[f.Name]
		switch err := p.admit(f, current); {
		case err != nil:
			p.invalid = append(p.invalid, p.describeSkipped(f, err))
		case current != nil && !current.DeletionTimestamp.IsZero():
			p.deleting = append(p.deleting, f.Name)
			if current.Uninstalls() {
				p.reverts = append(p.reverts, current)
			}
		default:
			if err := p.planWrite(ctx, f, current); err != nil {
				return err
			}
		}
	}
	p.attributeWrites(ctx)
	p.attributeSuspensions(ctx)
	p.noteSuperseded(ctx)
	p.noteSkipped(ctx)
	err = p.planRemovals()
	p.holdUninstalls(ctx)
	p.listUnread()
	return err
}

// describeSkipped returns the entry of status.invalid for a file. The file that an Addon records is its definition, unless
// the definition has moved. Any other file with that add-on's name is a duplicate.
func (p *plan) describeSkipped(f *checkout.File, cause error) addons.InvalidFile {
	name := p.addonOf(f)

	var recorded string
	if a := p.existing[name]; a != nil {
		recorded, _ = a.DefinedIn()
	}

	return addons.InvalidFile{File: f.Path, Addon: name, Message: cause.Error(), Duplicate: name != "" && p.tip.Find(name, recorded) != f}
}

// addonOf returns the name of the add-on that a skipped file defines. An invalid file may have no readable name,
// so for such a file addonOf prefers the name of the existing Addon that was created from it.
func (p *plan) addonOf(f *checkout.File) string {
	for name, a := range p.existing {
		if file, _ := a.DefinedIn(); f.Err != nil && file == f.Path && p.owns(a) {
			return name
		}
	}
	return f.Name
}

// admit returns the reason why a file must be skipped, or nil.
func (p *plan) admit(f *checkout.File, current *addons.Addon) error {
	if f.Err != nil {
		return f.Err
	}

	var from string

	var existing *addons.AddonSpec

	if current != nil {
		existing = &current.Spec
		from, _ = current.DefinedIn()
		switch owner := current.Labels[addons.LabelGitSync]; {
		case current.Labels[addons.LabelGitOps] != "true":
			return fmt.Errorf("%s: Addon %s exists and was not created from git; to hand it over, label it %s=true", f.Path, f.Name, addons.LabelGitOps)
		case owner != p.sync.Name && p.syncs[owner] != nil:
			return fmt.Errorf("%s: Addon %s is managed by GitSync %s", f.Path, f.Name, owner)
		case owner != p.sync.Name && promotion.BypassesHolds(p.sync, current):
			return bypassError(f.Path, current, p.sync)
		case unreadable.Is(current) && current.DeletionTimestamp.IsZero():
			return fmt.Errorf("%s: Addon %s: %w", f.Path, f.Name, unreadable.Err(current))
		}
	}
	if first := p.tip.Find(f.Name, from); first != f {
		return fmt.Errorf("%s: add-on %s is already defined in %s", f.Path, f.Name, first.Path)
	}

	return cmp.Or(p.admitConfined(f, current), p.tip.CheckLists(p.tip.FS, f, existing))
}

func (p *plan) planWrite(ctx context.Context, f *checkout.File, current *addons.Addon) error {
	w, err := p.newWrite(ctx, f.Path, f.Name, f.Definition.Addon().Spec, current)
	if err != nil {
		return err
	}
	if !rolledBackByPerson(current) {
		w = p.preferSoaked(ctx, w)
	}
	if current != nil {
		want := w.spec
		want.Approve, want.SyncRequest = current.Spec.Approve, current.Spec.SyncRequest
		// Do not update the Addon only to record a newer commit in its annotations, because every write triggers a
		// reconcile.
		if file, _ := current.DefinedIn(); file == f.Path && p.owns(current) && current.Annotations[addons.AnnotationNewerWaits] == w.newerWaits &&
			current.Annotations[annotationPin] == w.pin && !w.recordsTip(current) && equality.Semantic.DeepEqual(&want, &current.Spec) {
			return nil
		}
		w.unchangedSince = p.unchangedSince(ctx, w)

		w.variablesOnly, err = p.changesOnlyVariables(ctx, f, current)
		if err != nil {
			return err
		}
	}
	p.writes = append(p.writes, w)
	return nil
}

// newWrite returns the write for a definition at the tip. It may modify what spec points to.
func (p *plan) newWrite(ctx context.Context, file, name string, spec addons.AddonSpec, current *addons.Addon) (write, error) {
	w := write{file: file, current: current, name: name, spec: spec, commit: p.tip.Commit, summary: p.commit}
	definition.SetDefaults(&w.spec)
	w.spec.ServiceAccountRef = cmp.Or(p.sync.Spec.ServiceAccountRef, w.spec.ServiceAccountRef)
	p.pinVersion(&w)
	err := p.completeSource(ctx, &w)
	return w, err
}

func (p *plan) owns(a *addons.Addon) bool {
	return a.Labels[addons.LabelGitOps] == "true" && a.Labels[addons.LabelGitSync] == p.sync.Name
}

// merge returns a copy of base with the definition applied. It preserves spec.approve, spec.syncRequest, and
// the labels and annotations that others wrote.
func (p *plan) merge(w write, base *addons.Addon) *addons.Addon {
	a := &addons.Addon{ObjectMeta: *base.ObjectMeta.DeepCopy(), Spec: *w.spec.DeepCopy()}
	a.Name, a.Spec.Approve, a.Spec.SyncRequest = w.name, base.Spec.Approve, base.Spec.SyncRequest
	metav1.SetMetaDataLabel(&a.ObjectMeta, addons.LabelGitOps, "true")
	metav1.SetMetaDataLabel(&a.ObjectMeta, addons.LabelGitSync, p.sync.Name)
	metav1.SetMetaDataAnnotation(&a.ObjectMeta, addons.AnnotationSource, w.file+"@"+w.commit)
	if _, first := base.DefinedIn(); first != "" && p.owns(base) {
		a.Annotations[addons.AnnotationPrevious] = first + ".." + promotion.LastCommit(p.sync, base)
	}
	a.Annotations[addons.AnnotationCommitAuthor], a.Annotations[addons.AnnotationCommitSubject] = truncateLine(w.summary.Author), truncateLine(w.summary.Subject)
	for key, value := range map[string]string{
		annotationPin: w.pin, attribution.Annotation: w.changedBy, addons.AnnotationUnchangedSince: w.unchangedSince,
		addons.AnnotationNewerWaits: w.newerWaits, addons.AnnotationSkipped: w.skipped, attribution.SupersededAnnotation: w.superseded,
		promotion.AnnotationVariablesOnly: w.variablesOnly,
	} {
		a.Annotations[key] = value
		if value == "" {
			delete(a.Annotations, key)
		}
	}

	was, _ := base.DefinedIn()
	if is, _ := a.DefinedIn(); was != "" && was != is {
		a.Annotations[follow.AnnotationRenamedFrom] = was
	}

	promotion.RecordImposedHolds(a, p.sync)
	promotion.RecordDroppedDependencies(a, base)
	if w.suspension != "" {
		a.Annotations[attribution.SuspensionAnnotation] = w.suspension
	}

	if w.tips != "" {
		a.Annotations[annotationTips] = w.tips
	}

	if len(w.hold) > 0 {
		a.Annotations[addons.AnnotationPruneWaitsFor] = holdText(w.hold)
	}
	return a
}
