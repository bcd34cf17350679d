package cmd

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/git"
)

// repository returns the files of the repository that holds the add-on's folder. It uses the first of these that
// is available:
//   - the --repo flag (r.repo), which names a working copy or a bare repository;
//   - the definition's git.repo;
//   - the working copy that contains the definition file.
//
// A working copy is read as it is on disk, with uncommitted changes. A bare repository or git.repo is read at the
// definition's git.revision.
func (r *renderOptions) repository(ctx context.Context, source *addons.GitSource, reader *git.Reader, warn warner) (fs.FS, error) {
	dir := r.repo
	switch {
	case dir != "" && !isWorkingCopy(dir):
		path, err := filepath.Abs(dir)
		if err != nil {
			return nil, err
		}
		files, err := filesAtRevision(ctx, reader, path, source.Revision)
		if err != nil {
			return nil, fmt.Errorf("--%s must be the top of a working copy, or a bare repository: %w", flagRepo, err)
		}
		return files, nil
	case dir == "" && source.Repo == "":
		var err error
		if dir, err = workingCopyOf(r.file); err != nil {
			return nil, err
		}
	case dir == "":
		return r.namedRepository(ctx, source, reader, warn)
	}
	if source.Revision != "" {
		warn("git.revision %s is ignored: reading the working copy in %s", source.Revision, dir)
	}
	return os.DirFS(dir), nil
}

// namedRepository returns the files of git.repo at git.revision.
func (r *renderOptions) namedRepository(ctx context.Context, source *addons.GitSource, reader *git.Reader, warn warner) (fs.FS, error) {
	warnCredentialsSkipped("git", source.CredentialsSecretRef, warn)
	files, err := filesAtRevision(ctx, reader, source.Repo, source.Revision)
	if err != nil {
		return nil, fmt.Errorf("git.repo cannot be read (if you have a working copy of it, pass --%s): %w", flagRepo, err)
	}
	return files, nil
}

func filesAtRevision(ctx context.Context, reader *git.Reader, repo, revision string) (fs.FS, error) {
	commit, err := reader.Resolve(ctx, repo, revision, nil)
	if err != nil {
		return nil, err
	}
	return reader.Files(ctx, repo, commit, nil)
}

// isWorkingCopy reports whether dir is the root of a git working copy. It does not require .git to be a directory,
// because .git is a file in a linked worktree.
func isWorkingCopy(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, ".git"))
	return err == nil
}

// workingCopyOf returns the root of the git working copy that contains file.
func workingCopyOf(file string) (string, error) {
	file, err := filepath.Abs(file)
	if err != nil {
		return "", err
	}
	for dir := filepath.Dir(file); ; dir = filepath.Dir(dir) {
		if isWorkingCopy(dir) {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", fmt.Errorf("the definition has no git.repo and is not in a git working copy; pass --%s with the directory of one", flagRepo)
		}
	}
}
