package git

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"github.com/go-git/go-billy/v5/osfs"
	"github.com/go-git/go-billy/v5/util"
	gogit "github.com/go-git/go-git/v5"
	"github.com/go-git/go-git/v5/config"
	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/cache"
	formatconfig "github.com/go-git/go-git/v5/plumbing/format/config"
	"github.com/go-git/go-git/v5/storage/filesystem"
	"github.com/go-git/go-git/v5/storage/filesystem/dotgit"
)

// This file reads the user's own working copy, for commands. It asks the git program for what go-git cannot read. A
// server must not use it, because git obeys the repository's configuration.

// OpenWorkingCopy opens the working copy whose top is dir, for reading its remotes, index, HEAD and objects. Other
// references may be in a reftable, so resolve them with the git program.
func OpenWorkingCopy(dir string) (*gogit.Repository, error) {
	store, err := localStore(dir)

	// If dir has no repository, git would use that of a parent.
	if err != nil && !errors.Is(err, gogit.ErrRepositoryNotExists) {
		store, err = extendedStore(dir, err)
	}

	if err != nil {
		return nil, fmt.Errorf("open the git working copy %s: %w", dir, err)
	}

	return &gogit.Repository{Storer: workingCopyStore{store, dir}}, nil
}

// WorkingCopyFiles is like Files for a repository from OpenWorkingCopy.
func (r *Reader) WorkingCopyFiles(repo *gogit.Repository, commit plumbing.Hash) (fs.FS, error) {
	r.once.Do(r.prepare)

	files, err := r.filesOf(repo.Storer, location{path: "."}, commit.String())
	if err != nil {
		return nil, err
	}

	return files, nil
}

// extendedStore opens a repository that go-git refuses. It refuses every extension, including worktreeConfig, which a
// sparse checkout leaves behind. Only that for SHA-256 changes how objects are stored.
func extendedStore(dir string, refusal error) (*filesystem.Storage, error) {
	out, err := runGit(dir, "rev-parse", "--show-object-format", "--path-format=absolute", "--git-dir", "--git-common-dir")
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")

	switch {
	case errors.Is(err, exec.ErrNotFound), err == nil && len(lines) != 3:
		return nil, fmt.Errorf("%w; install git 2.31 or later, or use a plain clone", refusal)
	case err != nil:
		return nil, err
	case lines[0] != "sha1":
		return nil, fmt.Errorf("its object format is %s; use a repository with sha1", lines[0])
	}

	files := dotgit.NewRepositoryFilesystem(osfs.New(lines[1]), osfs.New(lines[2]))

	return filesystem.NewStorageWithOptions(files, cache.NewObjectLRU(cache.MiByte), filesystem.Options{LargeObjectThreshold: largeObject}), nil
}

// workingCopyStore completes go-git's store with the git program, if there is one.
type workingCopyStore struct {
	*filesystem.Storage
	dir string
}

// Config has only the remotes' URLs. go-git would also validate the rest, and refuses much that git accepts.
func (s workingCopyStore) Config() (*config.Config, error) {
	c := config.NewConfig()

	// go-git cannot even parse some files, such as one with a name in Latin-1. git fails here if there is no remote.
	if out, err := runGit(s.dir, "config", "--local", "--null", "--get-regexp", `^remote\..*\.url$`); err == nil {
		for entry := range strings.SplitSeq(strings.TrimSuffix(string(out), "\x00"), "\x00") {
			key, url, _ := strings.Cut(entry, "\n")
			name := strings.TrimSuffix(strings.TrimPrefix(key, "remote."), ".url")
			c.Remotes[name] = cmp.Or(c.Remotes[name], &config.RemoteConfig{Name: name})
			c.Remotes[name].URLs = append(c.Remotes[name].URLs, url)
		}

		return c, nil
	}

	text, err := util.ReadFile(s.Filesystem(), "config")
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = formatconfig.NewDecoder(bytes.NewReader(text)).Decode(c.Raw)
	}

	for _, remote := range c.Raw.Section("remote").Subsections {
		c.Remotes[remote.Name] = &config.RemoteConfig{Name: remote.Name, URLs: remote.OptionAll("url")}
	}

	return c, err
}

// IsSparse reports whether a working copy omits files because of a sparse checkout. It is false without the git program.
func IsSparse(dir string) bool {
	out, _ := runGit(dir, "config", "--bool", "core.sparseCheckout") // it fails if the option is not set

	return strings.TrimSpace(string(out)) == "true"
}

// Reference returns HEAD already resolved, because with a reftable the file HEAD is a placeholder.
func (s workingCopyStore) Reference(name plumbing.ReferenceName) (*plumbing.Reference, error) {
	if name != plumbing.HEAD {
		return s.Storage.Reference(name)
	}

	out, err := runGit(s.dir, "rev-parse", "HEAD", "--symbolic-full-name", "HEAD")
	if words := strings.Fields(string(out)); err == nil && len(words) == 2 {
		return plumbing.NewReferenceFromStrings(words[1], words[0]), nil
	}

	return s.Storage.Reference(name)
}

// EncodedObject also finds an object that a partial clone has not fetched yet, or that is in an alternate store.
func (s workingCopyStore) EncodedObject(kind plumbing.ObjectType, hash plumbing.Hash) (plumbing.EncodedObject, error) {
	found, missing := s.Storage.EncodedObject(kind, hash)
	if missing == nil || s.HasEncodedObject(hash) == nil {
		return found, missing
	}

	content, err := runGit(s.dir, "cat-file", kind.String(), hash.String())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", missing, err)
	}

	fetched := &plumbing.MemoryObject{}
	fetched.SetType(kind)
	_, err = fetched.Write(content)

	return fetched, err
}

// EncodedObjectSize finds the same objects as EncodedObject.
func (s workingCopyStore) EncodedObjectSize(hash plumbing.Hash) (int64, error) {
	if size, err := s.Storage.EncodedObjectSize(hash); err == nil {
		return size, nil
	}

	out, err := runGit(s.dir, "cat-file", "-s", hash.String())
	if err != nil {
		return 0, err
	}

	return strconv.ParseInt(strings.TrimSpace(string(out)), 10, 64)
}

// runGit returns the output of the git program. An error includes git's own message, which usually has the remedy.
func runGit(dir string, args ...string) ([]byte, error) {
	cmd := exec.Command("git", append([]string{"-C", dir}, args...)...) // #nosec G204 -- constants and hashes

	// In a git hook, these name the hook's repository.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains([]string{"GIT_DIR", "GIT_COMMON_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"}, name)
	})

	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return nil, fmt.Errorf("git %s: %s", args[0], bytes.TrimSpace(exit.Stderr))
	}

	return out, err
}
