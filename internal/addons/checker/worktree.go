package checker

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/go-git/go-git/v5/plumbing/filemode"

	"example.com/fairlead/internal/addons/git"
)

// workTree is a working copy as the cluster reads it: without the content of its submodules.
type workTree struct {
	files      fs.FS
	submodules []string
}

var _ fs.ReadLinkFS = workTree{}

// readWorkTree returns the files in dir. The index names the submodules, even if they are not checked out.
func readWorkTree(dir string) fs.FS {
	w := workTree{files: os.DirFS(dir)}

	// A folder without a readable index can still be checked.
	repo, err := git.OpenWorkingCopy(dir)
	if err != nil {
		return w.files
	}

	index, err := repo.Storer.Index()
	if err != nil {
		return w.files
	}

	for _, entry := range index.Entries {
		if entry.Mode == filemode.Submodule {
			w.submodules = append(w.submodules, entry.Name)
		}
	}

	return w
}

func (w workTree) Open(name string) (fs.File, error) {
	if err := w.refuseSubmodule(name); err != nil {
		return nil, err
	}

	return w.files.Open(name)
}

func (w workTree) Lstat(name string) (fs.FileInfo, error) {
	if err := w.refuseSubmodule(path.Dir(name)); err != nil {
		return nil, err
	}

	return fs.Lstat(w.files, name)
}

// ReadLink needs no check, because a caller finds a link with Lstat.
func (w workTree) ReadLink(name string) (string, error) { return fs.ReadLink(w.files, name) }

// refuseSubmodule returns an error if name is a submodule or is inside one.
func (w workTree) refuseSubmodule(name string) error {
	for _, submodule := range w.submodules {
		if strings.HasPrefix(name+"/", submodule+"/") {
			return fmt.Errorf("%s is a %w; use its repository as the source instead", submodule, git.ErrSubmodule)
		}
	}

	return nil
}
