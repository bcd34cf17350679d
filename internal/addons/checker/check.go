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
	"os/exec"
	"path/filepath"
	"strings"

	gogit "github.com/go-git/go-git/v5"
	"github.com/go-git/go-git/v5/plumbing"

	"example.com/fairlead/activities/addon/source"
	"example.com/fairlead/internal/addons/healthcheck"
	"example.com/fairlead/internal/gitops/checkout"
	"example.com/fairlead/internal/pkg/text"
)

// Check is one run of the command.
type Check struct {
	// Dir holds the definitions. Repo is the working copy that contains the add-ons' source folders, or empty.
	Dir, Repo string
	Recursive bool
	// Against is the git revision to compare with, or empty.
	Against string
	// Markdown formats the report as a pull request comment.
	Markdown bool
	Renderer *source.Offline
}

// The states of a line in the report.
const stateOK, stateWarning, stateError = "ok", "warning", "error"

// result is what a run found.
type result struct {
	definitions, failed int
	report              []line
	// against is the revision that the changes refer to, or empty.
	against string
	changes []change
}

// line is an entry of the report.
type line struct{ state, text string }

func (l line) String() string {
	return fmt.Sprintf("%-8s %s\n", l.state, strings.ReplaceAll(strings.TrimSpace(l.text), "\n", "\n         "))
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
	current.checkHealthChecks()
	current.checkTogether()
	current.warnMissingAPIs(previous)

	// The comparison adds warnings, so it precedes the report.
	var changed []change
	if previous != nil {
		changed = changes(ctx, previous, current)
	}
	r := c.report(current, changed)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	format := plainText
	if c.Markdown {
		format = markdown
	}
	if _, err := io.WriteString(w, format(r)); err != nil || r.failed == 0 {
		return err
	}
	return fmt.Errorf("%d of %d definitions failed", r.failed, r.definitions)
}

func plainText(r *result) string {
	var b strings.Builder
	for _, l := range r.report {
		b.WriteString(l.String())
	}
	for _, c := range r.changes {
		_, _ = fmt.Fprintf(&b, "\n=== %s: %s\n%s", c.name, c.title, c.diff)
	}
	if r.against != "" {
		_, _ = fmt.Fprintf(&b, "\nadd-ons that differ from %s: %d\n", r.against, len(r.changes))
	}

	return text.Printable(b.String())
}

// checkHealthChecks fails the rendered definitions that have an invalid health check, and warns of unused checks.
func (t *tree) checkHealthChecks() {
	for _, a := range t.addons {
		if a.Err != nil {
			continue
		}
		checks := a.Definition.Spec.HealthChecks
		a.Err = healthcheck.Validate(checks)
		if warning := healthcheck.Unmatched(checks, a.output.Set.Objects); warning != "" && a.Err == nil {
			a.warn("%s", warning)
		}
	}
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
		files = readWorkTree(c.Repo)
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
		if commit, err := repo.ResolveRevision(expand(ctx, repo, top, revision)); err == nil {
			return c.Renderer.Git.Files(ctx, top, commit.String(), nil)
		}
	}
	return nil, errors.New("the working copy does not have revision " + name + "; fetch it")
}

// expand replaces a revision with its hash, because the library understands only part of git's syntax and takes the @
// in a tag such as shop@1.2.0 for an operator. Without the git command, that works only for the name of a ref.
func expand(ctx context.Context, repo *gogit.Repository, dir, revision string) plumbing.Revision {
	// #nosec G204 -- the revision follows --end-of-options
	out, err := exec.CommandContext(ctx, "git", "-C", dir, "rev-parse", "--verify", "--quiet", "--end-of-options", revision).Output()
	if err == nil {
		return plumbing.Revision(strings.TrimSpace(string(out)))
	}
	for _, rule := range plumbing.RefRevParseRules {
		if ref, err := repo.Reference(plumbing.ReferenceName(fmt.Sprintf(rule, revision)), true); err == nil {
			return plumbing.Revision(ref.Hash().String())
		}
	}
	return plumbing.Revision(revision)
}

// report returns one line per definition, followed by its warnings.
func (c *Check) report(t *tree, changed []change) *result {
	r := &result{definitions: len(t.addons), against: c.Against, changes: changed}
	add := func(state, format string, args ...any) {
		r.report = append(r.report, line{state, fmt.Sprintf(format, args...)})
	}
	for _, a := range t.addons {
		file := filepath.Join(c.Dir, a.Path)
		switch n := len(a.output.Set.Objects); {
		case a.Err == nil && n == 1:
			add(stateOK, "%s: 1 object", file)
		case a.Err == nil:
			add(stateOK, "%s: %d objects", file, n)
		default:
			r.failed++
			// Each line of a syntax error starts with a path relative to c.Dir. Show the full path instead.
			text := strings.ReplaceAll("\n"+a.Err.Error(), "\n"+a.Path+":", "\n"+file+":")
			if !strings.HasPrefix(text, "\n"+file+":") {
				text = file + ": " + text[1:]
			}
			add(stateError, "%s", text)
		}
		for _, warning := range a.output.Warnings {
			add(stateWarning, "%s: %s", file, warning)
		}
	}
	for _, unread := range t.unread {
		add(stateWarning, "%s is not read: %s", filepath.Join(c.Dir, unread.Path), unread.Reason)
	}
	return r
}
