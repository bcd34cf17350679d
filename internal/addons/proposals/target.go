package proposals

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/addons/attribution"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/request"
)

// target is the file that defines an add-on, or would define it.
type target struct {
	name string
	sync *addons.GitSync
	// syncedFile is the file that the Addon came from, if there is an Addon.
	syncedFile string
	// spec and status are the Addon's, or zero.
	spec   addons.AddonSpec
	status addons.AddonStatus

	tip  *checkout.Checkout
	file string
	// text is nil if the file does not exist.
	text []byte
	// proposal is set if commits go to its branch instead of the GitSync's.
	proposal *request.StoredProposal
	// base is the definition on the GitSync's branch, if tip is that of the proposal's.
	base *target
}

// locate finds the GitSync that is responsible for an add-on.
func (e *Editor) locate(ctx context.Context, r request.Edit) (*target, error) {
	var a addons.Addon
	err := e.Client.Get(ctx, client.ObjectKey{Name: r.Name}, &a)
	if client.IgnoreNotFound(err) != nil {
		return nil, err
	}
	if err == nil && a.Labels[addons.LabelGitOps] != "true" {
		return nil, fmt.Errorf("add-on %s is %w: change it with kubectl, or label it %s=true to let a GitSync manage it", r.Name, request.ErrNotInGit, addons.LabelGitOps)
	}
	t := targetOf(r.Name, &a)

	t.sync, err = e.gitSync(ctx, cmp.Or(a.Labels[addons.LabelGitSync], r.GitSync), r.Name)
	if errors.Is(err, request.ErrNoGitSync) && r.GitSync != "" { // the Addon's label may name a GitSync that was deleted
		t.sync, err = e.gitSync(ctx, r.GitSync, r.Name)
	}
	return t, err
}

// targetOf returns the target of an add-on, without its GitSync. a is zero if there is no Addon.
func targetOf(name string, a *addons.Addon) *target {
	file, _ := a.DefinedIn()
	return &target{name: name, syncedFile: file, spec: a.Spec, status: a.Status}
}

// gitSync returns the named GitSync. If name is empty, it returns the only one, or the one with a proposal for the add-on.
func (e *Editor) gitSync(ctx context.Context, name, addon string) (*addons.GitSync, error) {
	var list addons.GitSyncList
	if err := e.Client.List(ctx, &list); err != nil && !meta.IsNoMatchError(err) {
		return nil, err
	}
	matches := slices.DeleteFunc(list.Items, func(g addons.GitSync) bool { return name != "" && g.Name != name })
	switch {
	case len(matches) == 1:
		return &matches[0], nil
	case name != "":
		return nil, fmt.Errorf("%w named %s", request.ErrNoGitSync, name)
	case len(matches) == 0:
		return nil, fmt.Errorf("%w exists: create one for the repository to commit to", request.ErrNoGitSync)
	}
	var names []string
	for _, g := range matches {
		if len((&target{name: addon, sync: &g}).proposals()) > 0 {
			return &g, nil
		}

		names = append(names, g.Name)
	}

	return nil, fmt.Errorf("%w selected: the add-on is not synced yet; to install it, choose one of %s with --git-sync or the field gitSync", request.ErrNoGitSync, strings.Join(names, ", "))
}

func (t *target) fetch(ctx context.Context, source *checkout.Source) (err error) {
	if t.tip, err = source.Open(ctx, t.sync); err != nil {
		return fmt.Errorf("%w: %w", request.ErrGit, err)
	}

	if f := findAnywhere(t.tip, t.name, t.syncedFile); f != nil {
		t.file, t.text = f.Path, asUTF8(f.Text)
		return nil
	}
	t.file, t.text = path.Join(t.sync.Folder(), t.name+".yaml"), nil
	if _, err := fs.Lstat(t.tip.FS, t.file); err == nil {
		return fmt.Errorf("%w: %s defines a different add-on", request.ErrInvalid, t.file)
	}
	return nil
}

// findAnywhere returns the file that defines an add-on for this cluster, or else for another one, or nil.
func findAnywhere(in *checkout.Checkout, name, syncedFile string) *checkout.File {
	if f := in.Find(name, syncedFile); f != nil {
		return f
	}

	if i := slices.IndexFunc(in.Unselected, func(f checkout.File) bool { return f.Name == name }); i >= 0 {
		return &in.Unselected[i]
	}

	return nil
}

// asUTF8 converts UTF-16 text to UTF-8, and returns any other text unchanged. YAML files may be UTF-16, but the
// editor works only on UTF-8.
func asUTF8(text []byte) []byte {
	if converted, err := unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(text); err == nil && len(converted) > 0 {
		return converted
	}
	return text
}

func (t *target) mustExist() error {
	if t.text != nil {
		return nil
	}
	for _, unread := range t.sync.Status.Unread {
		if unread.Addon == t.name {
			return fmt.Errorf("%w: %s: %s", request.ErrNotFound, unread.File, unread.Message)
		}
	}

	return fmt.Errorf("%w: no file in %s on branch %s defines %s; see fairlead addon list", request.ErrNotFound, t.sync.Folder(), t.tip.Branch, t.name)
}

func (t *target) version() string { return t.definitionWith(t.text).Version }

// definitionWith returns the Definition that the target file would have with the given content. A nil text
// means that the file does not exist.
func (t *target) definitionWith(text []byte) api.Definition {
	d := api.Definition{GitSync: t.sync.Name, File: t.file, YAML: string(text)}
	if text != nil {
		d.Version = fmt.Sprintf("%.8x", sha256.Sum256(text))
	}
	return d
}

func (t *target) revisions(ctx context.Context) ([]api.Revision, error) {
	h, err := t.tip.Repo.History(ctx, t.tip.Commit)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", request.ErrGit, err)
	}
	log, err := h.Log(t.file, maxRevisions)
	merges := attribution.MergesOf(t.sync)

	var revisions []api.Revision
	for _, r := range log {
		// Truncated means that the fetched history ends at this commit. The file was probably changed by an earlier
		// commit, so this commit's author and message would mislead.
		if r.Truncated {
			r.Author, r.Message = "unknown", "(changed in this commit or an earlier one)"
		}
		if subject, _, _ := strings.Cut(r.Message, "\n"); !r.Deleted {
			merge := merges.Of(r.Commit)
			revisions = append(revisions, api.Revision{
				Commit: r.Commit, Author: cmp.Or(merge.Author, r.Author), Time: r.Time.UTC(), Subject: subject, YAML: string(asUTF8(r.Content)), PullRequestURL: merge.URL,
			})
		}
	}
	return revisions, err
}
