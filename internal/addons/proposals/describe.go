package proposals

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/checker"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/text"
)

// maxFileList bounds a list of files in a message, in bytes.
const maxFileList = 300

// merge merges a proposal into the tip of the GitSync's branch, in memory. It updates p.Conflict.
func (e *Editor) merge(ctx context.Context, base *target, p *request.StoredProposal) (git.Merged, error) {
	merged, err := base.tip.Repo.Merge(ctx, base.tip.Commit, p.Head)
	if err == nil {
		p.Conflict = fileList(merged.Conflicts)
	}

	return merged, err
}

// describe returns what merging a proposal would do in this cluster. merged and mergeErr are the results of merge.
func (e *Editor) describe(ctx context.Context, base *target, p *request.StoredProposal, merged git.Merged, mergeErr error) report {
	var result *checkout.Checkout

	caps, _, err := e.Sources.Cluster.Capabilities(ctx)
	err = errors.Join(mergeErr, err)

	if err == nil && p.Conflict == "" {
		result, err = checkout.Read(merged.FS, base.tip.Layout)
	}

	d := &checker.Description{}

	switch {
	case err != nil:
		d.Unknown = []string{"the effect of the merge cannot be computed: " + err.Error()}
		d.Retry = !errors.Is(err, fetch.ErrPermanent)
	case p.Conflict != "":
		d.Unknown = []string{"this pull request conflicts with " + base.tip.Branch + " in " + p.Conflict + ", so its effect is unknown until that is resolved"}
	default:
		d = e.compare(ctx, base, result, p.Verb)
		d.Unknown = append(d.Unknown, base.unknowns(merged.Changed, result)...)
	}

	if p.Verb == verbUninstall {
		d.Unknown = append(d.Unknown, e.describeLimit(ctx, p))
	}

	cluster := cmp.Or(e.Cluster, base.tip.Cluster, cmp.Or(base.sync.Spec.CommitStatus, &addons.CommitStatus{}).Cluster, "unnamed (--cluster-name names it)")
	basis := fmt.Sprintf("cluster: %s, Kubernetes %s, GitSync %s\nmerge:   commit %s into %s at %s\n", cluster, caps.KubeVersion, base.sync.Name, p.Head, base.tip.Branch, base.tip.Commit) +
		"Live objects were not read. The sync's own plan also shows drift, other owners,\nand what the cluster's admission rules refuse.\n"

	return report{Description: d, basis: basis, id: checksum(d.ID() + cluster + p.Head), command: base.checkCommand()}
}

// checkCommand returns the command that compares a working copy of a proposal with the GitSync's branch.
func (t *target) checkCommand() string {
	command := fmt.Sprintf(`fairlead addon check %s --against "$(git merge-base HEAD %s)"`, text.ShellWord(t.tip.Folder), text.ShellWord("origin/"+t.tip.Branch))
	if t.tip.Recursive {
		command += " --recursive"
	}

	if t.tip.ClustersFile != checkout.DefaultClustersFile {
		command += " --clusters-file " + text.ShellWord(t.tip.ClustersFile)
	}

	return command
}

// compare renders the add-on on the branch and in the result of the merge.
func (e *Editor) compare(ctx context.Context, base *target, result *checkout.Checkout, verb string) *checker.Description {
	preview := &source.Preview{Sources: e.Sources}

	for _, f := range base.tip.Files {
		if f := e.asSynced(base.sync, &f); f.Err == nil {
			preview.Merged = append(preview.Merged, f.Definition.Addon())
		}
	}

	return checker.Describe(ctx, preview, checker.Proposal{
		Before: e.version(ctx, base, base.tip), After: e.version(ctx, base, result),
		Revision: int(base.status.ReleaseRevision), Uninstall: verb == verbUninstall,
	})
}

// asSynced returns a copy of a definition with what a GitSync fills in, or with the error for which it is skipped.
func (e *Editor) asSynced(g *addons.GitSync, file *checkout.File) *checkout.File {
	f := *file
	if f.Err != nil {
		return &f
	}

	f.Definition = new(*f.Definition)
	spec := f.Definition.Spec.DeepCopy()
	f.Err = e.Source.CheckConfinement(g, spec)
	spec.ServiceAccountRef = cmp.Or(g.Spec.ServiceAccountRef, spec.ServiceAccountRef)

	if from := spec.Source.Git; from != nil {
		e.Source.CompleteSource(g, from)
	}

	f.Definition.Spec = *spec

	return &f
}

// version returns the add-on's definition in a checkout. A source in the GitSync's repository is read with the GitSync's
// client, and from that checkout if it follows the GitSync's branch.
func (e *Editor) version(ctx context.Context, base *target, in *checkout.Checkout) (v checker.Version) {
	file := in.Find(base.name, base.file)
	if file == nil {
		return v
	}

	v.File = e.asSynced(base.sync, file)
	v.File.Err = cmp.Or(v.File.Err, in.CheckLists(in.FS, file, &base.spec))

	if v.File.Err != nil {
		return v
	}

	if from := v.File.Definition.Spec.Source.Git; from != nil && from.Repo == base.sync.Spec.Repo {
		v.Repository, v.File.Err = base.filesAt(ctx, from.Revision, in.FS)
	}

	return v
}

// filesAt returns the files of a revision of the GitSync's repository. branch stands for those of the GitSync's branch.
func (t *target) filesAt(ctx context.Context, revision string, branch fs.FS) (fs.FS, error) {
	if revision == "HEAD" {
		head, err := t.tip.Repo.Tip(ctx, "")
		if err != nil {
			return nil, err
		}

		revision = head.Branch
	}

	if revision == "" || strings.TrimPrefix(revision, "refs/heads/") == t.tip.Branch {
		return branch, nil
	}

	commit, err := t.tip.Repo.Resolve(ctx, revision)
	if err != nil {
		return nil, err
	}

	return t.tip.Repo.Files(ctx, commit)
}

// unknowns names what else the merge may cause. changed lists the files that it changes.
func (t *target) unknowns(changed []string, result *checkout.Checkout) (all []string) {
	after := cmp.Or(findAnywhere(result, t.name, t.file), &checkout.File{})
	reach := t.reach(t.text, after.Text)

	if others := reach.Others(); len(others) > 0 {
		verb := "also changes"
		if reach.Possible {
			verb = "may also change"
		}

		all = append(all, "the merge "+verb+" the add-on in "+fileList(others)+"; only the effect in "+t.tip.Cluster+" is shown")
	}

	if others := slices.DeleteFunc(changed, func(file string) bool { return file == t.file }); len(others) > 0 {
		all = append(all, "the merge also changes "+fileList(others)+"; only the effect on the add-on "+t.name+" is shown")
	}

	if t.text != nil && !t.isSynced() {
		all = append(all, "the add-on is not Synced in this cluster, so the sync after the merge may also apply earlier changes")
	}

	return all
}

func (t *target) isSynced() bool { return t.status.Phase == addons.PhaseSynced }

func fileList(files []string) string { return text.Head(strings.Join(files, ", "), maxFileList, "…") }
