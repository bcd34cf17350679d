package gitsync

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io/fs"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/promotion"
	"example.com/fairlead/internal/addons/promotion/follow"
)

// maxChanges is how far back an add-on's changes are read. maxSkipped bounds addons.AnnotationSkipped.
const maxChanges, maxSkipped = 30, 200

// branch is a line of commits that change an add-on: that of its GitSync, or that which its source follows.
type branch struct {
	repo *git.Repo
	tip  string
	// key identifies read in the cache.
	key string
	// read returns the add-on's spec in a commit, if it is valid, and the files if they are those of its source.
	read func(files fs.FS) (spec addons.AddonSpec, source fs.FS, valid bool)
}

// change is a commit that changed an add-on's content.
type change struct {
	commit string
	// last is the newest commit that still has the content.
	last    string
	summary git.Summary
	files   fs.FS
}

// definitions returns the GitSync's own branch, for an existing Addon.
func (p *plan) definitions(a *addons.Addon) branch {
	file, _ := a.DefinedIn()
	scope := p.scopeOf(a)
	key := fmt.Sprint(p.sync.UID, p.sync.Generation, file, a.Name, scope.Later != nil)

	return branch{p.tip.Repo, p.tip.Commit, key, func(files fs.FS) (addons.AddonSpec, fs.FS, bool) {
		spec, valid := follow.Definition(files, a, scope)
		return spec, p.source.OwnFiles(p.sync, &spec, files), valid
	}}
}

// scopeOf returns how to resolve an Addon's earlier definitions. A new cluster may install one that is older than its entry
// in the clusters file.
func (p *plan) scopeOf(a *addons.Addon) checkout.Scope {
	scope := p.tip.Scope
	if !a.Status.Adopted {
		scope.Later = scope.Clusters(p.tip.FS)
	}

	return scope
}

// sourceBranch returns the branch that a spec's source follows.
func sourceBranch(repo *git.Repo, tip string, spec addons.AddonSpec) branch {
	key, _ := json.Marshal(spec) // the spec was decoded from JSON
	return branch{repo, tip, fmt.Sprintf("%x", sha256.Sum256(key)), func(files fs.FS) (addons.AddonSpec, fs.FS, bool) { return spec, files, true }}
}

// content returns the content in a commit, or nil if its definition is not valid. resolved is as for follow.ChartOf.
func (b branch) content(ctx context.Context, files fs.FS, resolved string) promotion.Content {
	spec, source, valid := b.read(files)
	if !valid {
		return nil
	}
	from, _ := follow.Inputs(ctx, &spec, resolved, source) // the caller notices if ctx has ended
	return sets.KeySet(from.Inputs)
}

// changes calls visit for the changes on a branch, newest first, until it returns false. A merge is one change.
func (p *plan) changes(ctx context.Context, b branch, visit func(change) bool) error {
	fingerprint := func(files fs.FS) string {
		root, _ := fs.Stat(files, ".") // a commit's root always exists
		key := fmt.Sprint(b.key, root.Sys())
		cached, _ := p.digests.Get(key)
		sum, ok := cached.(string)
		if !ok {
			sum = fmt.Sprintf("%x", sha256.Sum256([]byte(promotion.Encode(b.content(ctx, files, "")))))
		}
		if ctx.Err() == nil {
			p.digests.Add(key, sum)
		}
		return sum
	}
	at := b.tip
	for n := 0; n < maxChanges && at != ""; n++ {
		files, err := b.repo.Files(ctx, at)
		if err != nil {
			return err
		}
		// The content is worth a visit even if the commit that introduced it is too old to find.
		commit, summary, err := b.repo.Arrival(ctx, at, fingerprint)
		if !visit(change{cmp.Or(commit, at), at, summary, files}) {
			return ctx.Err()
		}
		if err == nil {
			at, err = b.repo.FirstParent(ctx, commit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// noteSkipped sets addons.AnnotationSkipped in the planned writes, as far as time allows. Without it, a following
// cluster that is given one of the skipped commits would take those inputs for its own.
func (p *plan) noteSkipped(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, attributionTimeout)
	defer cancel()
	for i, w := range p.writes {
		_, hasFiles := w.spec.Source.Folder()
		unpinned := hasFiles && !strings.Contains(w.pin, "@")

		if w.current == nil || w.current.Status.Content == nil || len(w.current.Status.Content.Records) == 0 || unpinned || w.newerWaits != "" {
			continue
		}
		if single, err := p.tip.Repo.IsParent(ctx, p.sync.Status.Commit, p.tip.Commit); single || err != nil {
			return
		}
		p.writes[i].skipped = p.skippedInputs(ctx, w.current)
	}
}

func (p *plan) skippedInputs(ctx context.Context, a *addons.Addon) string {
	h, b := a.Status.Content, p.definitions(a)
	previous := promotion.Decode(h.Records[len(h.Records)-1].Digests)
	var between promotion.Content
	reached := false
	_ = p.changes(ctx, b, func(c change) bool { // after an error, reached is false
		content := b.content(ctx, c.files, h.Chart)
		between, reached = between.Union(content), content.Equal(previous)
		return !reached
	})
	skipped := between.Difference(previous).Difference(b.content(ctx, p.tip.FS, h.Chart))
	if !reached || len(skipped) > maxSkipped {
		return ""
	}

	return promotion.Encode(skipped)
}
