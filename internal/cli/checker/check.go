// Package checker implements `fairlead addon check`, which validates and renders a folder of Addon definitions
// without a cluster.
package checker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	gogit "github.com/go-git/go-git/v5"
	"github.com/go-git/go-git/v5/plumbing"

	"example.com/fairlead/activities/addon/source"
	"example.com/fairlead/internal/gitops/checkout"
)

// Check is one run of the command.
type Check struct {
	// Dir holds the definitions. Repo is the working copy that contains the add-ons' source folders, or empty.
	Dir, Repo string
	Recursive bool
	// Against is the git revision to compare with, or empty.
	Against  string
	Renderer *source.Offline
}

// Run prints a report. It fails if a definition in Dir is invalid or does not render.
func (c *Check) Run(ctx context.Context, w io.Writer) error {
	current, err := c.workingCopy()
	if err != nil {
		return err
	}
	var previous *tree
	if c.Against != "" {
		if previous, err = c.committed(ctx); err != nil {
			return fmt.Errorf("--against %s: %w", c.Against, err)
		}
		previous.render(ctx)
	}
	current.render(ctx)
	current.checkTogether()
	var b strings.Builder
	failed := c.report(&b, current)
	if previous != nil {
		printChanges(ctx, &b, previous, current)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if _, err := io.WriteString(w, b.String()); err != nil || failed == 0 {
		return err
	}
	return fmt.Errorf("%d of %d definitions failed", failed, len(current.addons))
}

func (c *Check) workingCopy() (*tree, error) {
	if info, err := os.Stat(c.Dir); err != nil {
		return nil, err
	} else if !info.IsDir() {
		return nil, fmt.Errorf("%s is not a folder; to check one file, use fairlead addon render -f", c.Dir)
	}
	definitions, err := checkout.Read(os.DirFS(c.Dir), ".", c.Recursive)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", c.Dir, err)
	case len(definitions.Files) > 0:
	case len(definitions.Unread) > 0:
		return nil, fmt.Errorf("%s has no definition that a GitSync would read: %s: %s", c.Dir, definitions.Unread[0].Path, definitions.Unread[0].Reason)
	case c.Against == "":
		return nil, fmt.Errorf("%s has no definitions", c.Dir)
	}
	var files fs.FS
	if c.Repo != "" {
		files = os.DirFS(c.Repo)
	}
	return c.newTree(definitions, files), nil
}

func (c *Check) committed(ctx context.Context) (*tree, error) {
	dir, err := filepath.Abs(c.Dir)
	if err != nil {
		return nil, err
	}
	top, err := filepath.Abs(c.Repo)
	if err != nil {
		return nil, err
	}
	folder, err := filepath.Rel(top, dir)
	if c.Repo == "" || err != nil || !filepath.IsLocal(folder) {
		return nil, fmt.Errorf("%s is not in a git working copy", c.Dir)
	}
	files, err := c.revision(ctx, c.Against)
	if err != nil {
		return nil, err
	}
	definitions, err := checkout.Read(files, filepath.ToSlash(folder), c.Recursive)
	if err != nil {
		return nil, err
	}
	return c.newTree(definitions, files), nil
}

// revision returns the files of a commit in the working copy's repository. It also tries origin/<name>, because
// in CI a branch often exists only in the remote.
func (c *Check) revision(ctx context.Context, name string) (fs.FS, error) {
	top, err := filepath.Abs(c.Repo)
	if err != nil {
		return nil, err
	}
	repo, err := gogit.PlainOpenWithOptions(top, &gogit.PlainOpenOptions{EnableDotGitCommonDir: true})
	if err != nil {
		return nil, err
	}
	for _, revision := range []string{name, "origin/" + name} {
		if commit, err := repo.ResolveRevision(plumbing.Revision(revision)); err == nil {
			return c.Renderer.Git.Files(ctx, top, commit.String(), nil)
		}
	}
	return nil, errors.New("the working copy does not have revision " + name + "; fetch it")
}

// report prints one line per definition, followed by its warnings, and returns how many failed.
func (c *Check) report(b *strings.Builder, t *tree) (failed int) {
	line := func(state, format string, args ...any) {
		text := strings.ReplaceAll(strings.TrimSpace(fmt.Sprintf(format, args...)), "\n", "\n         ")
		_, _ = fmt.Fprintf(b, "%-8s %s\n", state, text)
	}
	for _, a := range t.addons {
		file := filepath.Join(c.Dir, a.Path)
		switch n := len(a.output.Set.Objects); {
		case a.Err == nil && n == 1:
			line("ok", "%s: 1 object", file)
		case a.Err == nil:
			line("ok", "%s: %d objects", file, n)
		default:
			failed++
			// Each line of a syntax error starts with a path relative to c.Dir. Show the full path instead.
			text := strings.ReplaceAll("\n"+a.Err.Error(), "\n"+a.Path+":", "\n"+file+":")
			if !strings.HasPrefix(text, "\n"+file+":") {
				text = file + ": " + text[1:]
			}
			line("error", "%s", text)
		}
		for _, warning := range a.output.Warnings {
			line("warning", "%s: %s", file, warning)
		}
	}
	for _, unread := range t.unread {
		line("warning", "%s is not read: %s", filepath.Join(c.Dir, unread.Path), unread.Reason)
	}
	return failed
}
