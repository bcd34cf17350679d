package local

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/go-git/go-billy/v5/memfs"
	"github.com/go-git/go-billy/v5/osfs"
	"github.com/go-git/go-billy/v5/util"
	"github.com/go-git/go-git/v5"
	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/cache"
	"github.com/go-git/go-git/v5/plumbing/object"
	"github.com/go-git/go-git/v5/storage/filesystem"
)

// Names of files and directories in Samples.Dir.
const (
	// SampleGitOpsRepository is a bare repository for add-on definitions.
	SampleGitOpsRepository = "gitops.git"
	// SampleCatalogFile is an add-on catalog that lists the sample chart.
	SampleCatalogFile = "catalog.yaml"
)

const catalog = `# Rewritten at every start. To add entries, copy this file and pass --catalog.
entries:
  - id: greeter
    title: Greeter
    category: sample
    description: A small chart served by fairlead dev. It installs offline and needs no node.
    helm: {repo: %q, chart: hello, version: 1.0.0}
    manualSync: true
    fields:
      - {key: greeting, label: Greeting, type: string, default: Hello}
      - {key: port, label: Service port, type: number, default: 8080}
`

func (s Samples) writeGitOps() error {
	if err := os.WriteFile(filepath.Join(s.Dir, SampleCatalogFile), fmt.Appendf(nil, catalog, s.URL+SampleChartsPath), 0o600); err != nil {
		return err
	}

	dir := filepath.Join(s.Dir, SampleGitOpsRepository)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	// Create the repository under a temporary name, so that an interrupted start cannot leave one without a
	// commit.
	partial := dir + ".partial"
	if err := errors.Join(os.RemoveAll(partial), initGitOps(partial)); err != nil {
		return err
	}
	return os.Rename(partial, dir)
}

func initGitOps(dir string) error {
	store, files := filesystem.NewStorage(osfs.New(dir), cache.NewObjectLRUDefault()), memfs.New()
	if _, err := git.InitWithOptions(store, nil, git.InitOptions{DefaultBranch: plumbing.Main}); err != nil {
		return err
	}
	repository, err := git.Open(store, files)
	if err != nil {
		return err
	}
	tree, err := repository.Worktree()
	if err != nil {
		return err
	}
	if err := util.WriteFile(files, "addons/README.md", []byte("Each YAML file in this folder defines one add-on.\n"), 0o644); err != nil {
		return err
	}
	if _, err := tree.Add("addons"); err != nil {
		return err
	}
	_, err = tree.Commit("Add the addons folder", &git.CommitOptions{Author: &object.Signature{Name: "Fairlead", Email: "fairlead@localhost", When: time.Now()}})
	return err
}
