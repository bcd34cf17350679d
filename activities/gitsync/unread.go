package gitsync

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/git"
)

// misplaced checks whether the Addon that r would remove is still defined in the repository, in a file that the
// sync does not read. It returns that file, or nil if the definition was really deleted.
func (p *plan) misplaced(r removal, deletion git.Removal) (*checkout.Unread, error) {
	file, _ := r.addon.DefinedIn()
	_, err := fs.Lstat(p.tip.FS, file)
	present := fs.ValidPath(file) && !errors.Is(err, fs.ErrNotExist)
	if present && !p.readByOther(file) && !slices.ContainsFunc(p.tip.Definitions(), func(f checkout.File) bool { return f.Path == file }) {
		return &checkout.Unread{Path: file, Name: r.addon.Name, Reason: cmp.Or(p.tip.Excludes(file), "it is not recognized as a definition")}, nil
	}
	all, err := p.findUnread()

	// Another GitSync takes the Addon over, so any further copy is another cluster's.
	if slices.ContainsFunc(all, func(u checkout.Unread) bool { return u.Name == r.addon.Name && p.readByOther(u.Path) }) {
		return nil, err
	}

	i := slices.IndexFunc(all, func(u checkout.Unread) bool {
		if u.Name != r.addon.Name || p.deselects(u.Path)(p.tip.FS) {
			return false
		}
		// u defines an Addon of the same name. If the original file still exists, or u existed just before that
		// file was deleted, u is a separate definition, such as another cluster's. It then prevents the removal
		// only if it is in the GitSync's folder and no uninstall was requested. Otherwise assume that the
		// definition moved to u.
		separate := present || deletion.Coexisted(u.Path)
		return !separate || p.tip.Contains(u.Path) && r.intent != intentUninstall
	})
	if i < 0 {
		return nil, err
	}
	return &all[i], nil
}

// retain records a misplaced definition for the status. Its Addon is neither updated nor removed.
func (p *plan) retain(u *checkout.Unread) {
	p.retained = append(p.retained, addons.InvalidFile{
		File: u.Path, Addon: u.Name,
		Message: fmt.Sprintf("%s is not read: %s. Addon %s is retained until this file is read or deleted", u.Path, u.Reason, u.Name),
	})
}

// listUnread records the definitions in the folder that no GitSync reads, other than those already in
// p.retained.
func (p *plan) listUnread() {
	for _, u := range p.tip.Unread {
		if !p.readByOther(u.Path) && !slices.ContainsFunc(p.retained, func(f addons.InvalidFile) bool { return f.File == u.Path }) {
			p.unread = append(p.unread, addons.InvalidFile{File: u.Path, Addon: u.Name, Message: u.Path + " is not read: " + u.Reason})
		}
	}
}

// readByOther reports whether another GitSync reads the given file, from the same repository and branch.
func (p *plan) readByOther(file string) bool { return p.otherReader(file) != nil }

func (p *plan) otherReader(file string) *addons.GitSync {
	for name, g := range p.syncs {
		sameBranch := g.Spec.Branch == p.sync.Spec.Branch || cmp.Or(g.Spec.Branch, g.Status.Branch) == p.tip.Branch
		if name != p.sync.Name && sameBranch && checkout.LayoutOf(g).Excludes(file) == "" && p.source.SameRepository(g.Spec.Repo, p.sync.Spec.Repo) {
			return g
		}
	}
	return nil
}
