package gitsync

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/kube"
)

// This file maintains addons.AnnotationPruneWaitsFor. A commit may move an object to an add-on whose definition cannot
// be applied. Without the annotation, the object's old add-on would find no new owner, and would delete it.

// folderField finds the folders that a definition renders, even if the file does not parse.
var folderField = regexp.MustCompile(`\b(?:path|manifests)["']?:\s*["']?([^\s"',}#]+)`)

// holdPrunes sets the annotation in the planned writes, so that an Addon receives it together with its new source.
func (a *Activities) holdPrunes(ctx context.Context, p *plan) {
	mayPrune := func(w write) bool { return w.current != nil && w.spec.Prune }
	if !slices.ContainsFunc(p.writes, mayPrune) {
		return
	}
	unapplied := p.skippedFiles()
	if len(p.writes) > 1 {
		// Only a dry run shows in time which definitions the API server rejects.
		trial, dry := *p, Activities{client: client.NewDryRunClient(a.client), seen: &seenVersion{}}
		trial.invalid = slices.Clone(p.invalid)
		dry.writeAll(ctx, &trial, p.writes, map[string]bool{})
		unapplied = trial.unappliedFiles()
	}
	for i, w := range p.writes {
		if mayPrune(w) {
			p.writes[i].hold = union(holdOf(w.current), p.changedWith(ctx, w.current, unapplied))
		}
	}
}

// releasePrunes removes the files that are now applied or deleted from the annotations. Call it after the writes,
// so that the new owner of an object exists before its old owner prunes.
func (a *Activities) releasePrunes(ctx context.Context, p *plan) {
	unapplied := p.unappliedFiles()
	for name, addon := range p.existing {
		held := holdOf(addon)
		if i := slices.IndexFunc(p.writes, func(w write) bool { return w.name == name }); i >= 0 && slices.Contains(p.applied, name) {
			held = union(held, p.writes[i].hold)
		}
		remaining := slices.DeleteFunc(slices.Clone(held), func(file string) bool { return !slices.Contains(unapplied, file) })
		if len(remaining) == len(held) || !p.owns(addon) {
			continue
		}
		// A file that was renamed, and still cannot be applied, takes the place of the old one.
		var value *string
		if files := holdText(union(remaining, p.changedWith(ctx, addon, unapplied))); files != "" {
			value = &files
		}
		patch, _ := json.Marshal(map[string]*string{addons.AnnotationPruneWaitsFor: value}) // strings always encode
		err := a.client.Patch(ctx, addon.DeepCopy(), client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"annotations":%s}}`, patch)), kube.FieldOwner)
		if client.IgnoreNotFound(err) != nil {
			p.reason, p.err = reasonApplyFailed, fmt.Errorf("resume the pruning of Addon %s: %w", name, err)
		}
	}
}

// releasesPrunes reports whether an Addon waits for a file that is no longer skipped.
func (p *plan) releasesPrunes() bool {
	for _, addon := range p.existing {
		if p.owns(addon) && slices.ContainsFunc(holdOf(addon), func(file string) bool { return !slices.Contains(p.skippedFiles(), file) }) {
			return true
		}
	}
	return false
}

func holdOf(a *addons.Addon) []string {
	return strings.FieldsFunc(a.Annotations[addons.AnnotationPruneWaitsFor], func(r rune) bool { return r == '\n' })
}

func holdText(files []string) string { return strings.Join(files[:min(len(files), maxInvalid)], "\n") }

// skippedFiles returns the definition files for which the plan has no write, although the cluster may not match them.
func (p *plan) skippedFiles() (files []string) {
	for _, f := range p.skipped() {
		files = append(files, f.File)
	}
	for _, f := range p.unread {
		if p.tip.Find(f.Addon, "") == nil { // otherwise it is a copy, such as another cluster's
			files = append(files, f.File)
		}
	}
	for _, name := range p.deleting {
		files = append(files, p.tip.Find(name, "").Path)
	}
	return files
}

// unappliedFiles returns the skipped files, and those whose write has not succeeded.
func (p *plan) unappliedFiles() []string {
	files := p.skippedFiles()
	for _, w := range p.writes {
		if !slices.Contains(p.applied, w.name) {
			files = append(files, w.file)
		}
	}
	return files
}

// changedWith returns those of the definition files that changed, or whose folders changed, since the Addon last
// matched git. It returns all of them if that commit cannot be read.
func (p *plan) changedWith(ctx context.Context, addon *addons.Addon, files []string) []string {
	if len(files) == 0 {
		return nil
	}
	since := p.sync.Status.Commit
	if since == "" || slices.ContainsFunc(p.sync.Status.Invalid, func(f addons.InvalidFile) bool { return f.Addon == addon.Name }) {
		_, since = addon.DefinedIn()
	}
	before, err := p.tip.Repo.Files(ctx, since)
	if err != nil {
		return files
	}
	return slices.DeleteFunc(slices.Clone(files), func(file string) bool {
		text, _ := fs.ReadFile(p.tip.FS, file) // an unreadable file names no folder
		was, _ := p.tip.Identify(before, file)
		is, _ := p.tip.Identify(p.tip.FS, file)
		changed := !bytes.Equal(was, is)

		for _, match := range folderField.FindAllSubmatch(text, -1) {
			// A placeholder may stand for anything in its folder.
			folder, _, varies := strings.Cut(string(match[1]), "${{")
			if varies {
				folder = path.Dir(folder)
			}

			changed = changed || differs(before, p.tip.FS, path.Clean(folder))
		}
		return !changed
	})
}

// unchangedSince returns the commit that last changed an existing Addon, if w only moves it to the tip because its
// folder has no digest (see plan.digest). Otherwise a broken add-on would seem to change with every other one.
func (p *plan) unchangedSince(ctx context.Context, w write) string {
	followsTip := strings.HasPrefix(strings.TrimPrefix(w.pin, followPrefix), p.tip.Commit)
	if !followsTip || len(p.changedWith(ctx, w.current, []string{w.file})) > 0 {
		return ""
	}
	_, commit := w.current.DefinedIn()
	return cmp.Or(w.current.Annotations[addons.AnnotationUnchangedSince], commit)
}

// differs reports whether a file or folder has different content in two commits.
func differs(a, b fs.FS, name string) bool {
	x, xErr := fs.Lstat(a, name)
	y, yErr := fs.Lstat(b, name)
	if xErr != nil || yErr != nil {
		return xErr == nil || yErr == nil
	}
	return x.Sys() != y.Sys()
}
