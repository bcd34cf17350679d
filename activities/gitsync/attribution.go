package gitsync

import (
	"context"
	"io/fs"
	"strconv"
	"strings"
	"time"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/attribution"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/git"
)

// attributionTimeout limits the time that one sync spends on finding the commits that changed its Addons.
const attributionTimeout = 3 * time.Second

// attributeWrites finds the commit that caused each planned write. A write is credited to no commit if the search
// fails. It goes ahead, because a name in the history is no reason to delay a deployment.
func (p *plan) attributeWrites(ctx context.Context) {
	if len(p.writes) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, attributionTimeout)
	defer cancel()

	single, _ := p.tip.Repo.IsParent(ctx, p.sync.Status.Commit, p.tip.Commit)

	for i := range p.writes {
		w := &p.writes[i]

		// The usual push has one commit, and needs no history. But an Addon that was left at an earlier commit gets
		// changes that are older than that push.
		catchesUp := w.current != nil && w.current.Annotations[addons.AnnotationNewerWaits] != ""
		byTip := single && !catchesUp

		if byTip || w.changedBy != "" {
			continue
		}

		id, summary, err := p.tip.Repo.Arrival(ctx, w.commit, p.fingerprint(ctx, w))
		if err != nil {
			w.changedBy = attribution.Unknown
		} else if id != w.commit {
			w.changedBy = attributionOf(id, summary)
		}
	}
}

func attributionOf(commit string, summary git.Summary) string {
	return attribution.Commit{ID: commit, Author: truncateLine(summary.Author), Subject: truncateLine(summary.Subject)}.String()
}

// attributeSuspensions finds the commit that suspends or resumes each add-on, which later commits must not hide.
func (p *plan) attributeSuspensions(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, attributionTimeout)
	defer cancel()
	for i, w := range p.writes {
		if w.spec.Suspend == (w.current != nil && w.current.Spec.Suspend) {
			continue
		}

		id, summary, err := p.tip.Repo.Arrival(ctx, p.tip.Commit, func(files fs.FS) string {
			f := checkout.ScopeOf(p.sync).Read(files, w.file) // a missing or invalid file suspends nothing
			return strconv.FormatBool(f.Err == nil && f.Definition.Spec.Suspend)
		})
		if err != nil {
			p.writes[i].suspension = attribution.Unknown
		} else {
			p.writes[i].suspension = attributionOf(id, summary)
		}
	}
}

// noteSuperseded lists the earlier commits that each planned write includes, as far as time allows, so that they get a
// commit status too.
func (p *plan) noteSuperseded(ctx context.Context) {
	if p.sync.Spec.CommitStatus == nil || p.sync.Status.Commit == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, attributionTimeout)
	defer cancel()
	for i, w := range p.writes {
		if w.newerWaits != "" {
			continue
		}
		var commits []string
		// Without a previous definition, or if the folder has no digest, every older commit looks like a change.
		if w.current != nil && !strings.HasPrefix(strings.TrimPrefix(w.pin, followPrefix), p.tip.Commit) {
			commits = p.unreadChanges(ctx, &w)
		}
		// The previous commit may have been replaced before the API has seen it.
		if a := w.current; a != nil && (a.Status.Phase != addons.PhaseSynced || a.Status.ObservedGeneration != a.Generation) {
			commits = append(append(commits, attribution.Of(a).ID), strings.Fields(a.Annotations[attribution.SupersededAnnotation])...)
		}
		p.writes[i].superseded = strings.Join(commits[:min(len(commits), maxChanges)], " ")
	}
}

// unreadChanges returns the commits that changed an add-on after the last sync and before the credited one, newest first.
func (p *plan) unreadChanges(ctx context.Context, w *write) (commits []string) {
	repo := p.tip.Repo
	synced := p.sync.Status.Commit
	fingerprint := p.fingerprint(ctx, w)

	at, _, _ := strings.Cut(w.changedBy, "\n")
	if at == attribution.Unknown {
		return nil
	}

	if at == "" {
		at = p.tip.Commit
	}

	for len(commits) < maxChanges {
		parent, err := repo.FirstParent(ctx, at)
		if err != nil || parent == "" || parent == synced {
			break
		}

		at, _, err = repo.Arrival(ctx, parent, fingerprint)
		if err != nil {
			break
		}
		if old, err := repo.IsAncestor(ctx, at, synced); old || err != nil {
			break
		}
		commits = append(commits, at)
	}
	return commits
}

// fingerprint returns the function that identifies what a commit holds for w's add-on.
func (p *plan) fingerprint(ctx context.Context, w *write) func(fs.FS) string {
	// A new add-on that follows another branch or a tag never ran this branch's version of its source.
	startsElsewhere := w.current == nil && strings.HasPrefix(w.pin, followPrefix) && p.revisions[w.spec.Source.Git.Revision] != p.tip.Commit

	return func(files fs.FS) string {
		fingerprint := attribution.Fingerprint(checkout.ScopeOf(p.sync).Identify(files, w.file))
		// A change may also come from a source in the same repository.
		if w.pin != "" && !startsElsewhere {
			fingerprint += attribution.Fingerprint(contentOf(ctx, &w.spec, files))
		}
		return fingerprint
	}
}
