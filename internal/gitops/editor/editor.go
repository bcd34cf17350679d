// Package editor turns changes to add-on definitions into git commits.
package editor

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"strings"
	"sync"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/git"
	"example.com/fairlead/api/addons/definition"
	"example.com/fairlead/internal/gitops"
	"example.com/fairlead/internal/gitops/checkout"
)

const (
	// maxAttempts bounds the retries when other commits land between the fetch and the push.
	maxAttempts     = 5
	maxRevisions    = 20
	minCommitDigits = 7
)

// Editor implements gitops.Editor.
type Editor struct {
	// Client must not read from a cache.
	Client client.Client
	Source *checkout.Source
	Log    *slog.Logger
	// Committed, if set, is called after each push, with the verb of the commit's subject. It must not block.
	Committed func(r gitops.Request, commit, verb string)

	// locks holds a semaphore per GitSync. It serializes this process's commits, whose pushes would otherwise
	// conflict with each other.
	locks sync.Map
}

// An edit describes one commit. The text field is the new content of the definition, or nil to delete the file.
// The verb field, such as "install", goes into the commit's subject, and the body field is the rest of the
// message.
type edit struct {
	text       []byte
	verb, body string
}

// Definition implements gitops.Editor.
func (e *Editor) Definition(ctx context.Context, name string) (gitops.Definition, error) {
	t, err := e.read(ctx, name)
	if err != nil {
		return gitops.Definition{}, err
	}
	return t.definitionWith(t.text), t.mustExist()
}

// Revisions implements gitops.Editor.
func (e *Editor) Revisions(ctx context.Context, name string) ([]gitops.Revision, error) {
	t, err := e.read(ctx, name)
	if err != nil {
		return nil, err
	}
	revisions, err := t.revisions(ctx)
	if err == nil && len(revisions) == 0 {
		err = t.mustExist()
	}
	return revisions, err
}

// Put implements gitops.Editor.
func (e *Editor) Put(ctx context.Context, r gitops.Request, text string) (gitops.Commit, error) {
	return e.commit(ctx, r, func(t *target) (edit, error) {
		switch {
		case t.text == nil:
			return edit{text: []byte(text), verb: "install"}, nil
		case r.Version == "" && text != string(t.text):
			return edit{}, &gitops.ConflictError{Current: t.definitionWith(t.text)}
		case bytes.Contains(t.text, []byte("\r\n")) && !strings.Contains(text, "\r"):
			return edit{text: []byte(strings.ReplaceAll(text, "\n", "\r\n")), verb: "update"}, nil
		}
		return edit{text: []byte(text), verb: "update"}, nil
	})
}

// Patch implements gitops.Editor.
func (e *Editor) Patch(ctx context.Context, r gitops.Request, flags gitops.Flags) (gitops.Commit, error) {
	return e.commit(ctx, r, func(t *target) (edit, error) {
		if err := cmp.Or(t.mustExist(), e.validate(t, t.text)); err != nil {
			return edit{}, err
		}
		return setFlags(t.text, flags)
	})
}

// Rollback implements gitops.Editor.
func (e *Editor) Rollback(ctx context.Context, r gitops.Request, commit string) (gitops.Commit, error) {
	return e.commit(ctx, r, func(t *target) (edit, error) {
		revisions, err := t.revisions(ctx)
		for _, rev := range revisions {
			if len(commit) >= minCommitDigits && strings.HasPrefix(rev.Commit, commit) {
				return edit{text: []byte(rev.YAML), verb: "roll back", body: "Restore the definition from " + rev.Commit + ".\n"}, nil
			}
		}
		return edit{}, cmp.Or(err, fmt.Errorf("%w: %q is not one of the last %d commits that changed %s (give at least %d digits)",
			gitops.ErrNotFound, commit, maxRevisions, t.file, minCommitDigits))
	})
}

// Remove implements gitops.Editor.
func (e *Editor) Remove(ctx context.Context, r gitops.Request, uninstall bool) (gitops.Commit, error) {
	return e.commit(ctx, r, func(t *target) (edit, error) {
		for _, f := range t.tip.Files {
			if f.Name == t.name && f.Path != t.file {
				return edit{}, fmt.Errorf("%w: %s also defines %s and would take over from %s; delete that file or change its name field first", gitops.ErrDuplicate, f.Path, t.name, t.file)
			}
		}
		if uninstall {
			return edit{verb: "uninstall", body: checkout.UninstallTrailer + ": " + r.Name + "\n"}, t.mustExist()
		}
		return edit{verb: "remove", body: "Its objects keep running.\n"}, t.mustExist()
	})
}

func (e *Editor) read(ctx context.Context, name string) (*target, error) {
	t, err := e.locate(ctx, gitops.Request{Name: name})
	if err != nil {
		return nil, err
	}
	return t, t.fetch(ctx, e.Source)
}

func (e *Editor) commit(ctx context.Context, r gitops.Request, change func(*target) (edit, error)) (done gitops.Commit, err error) {
	t, err := e.locate(ctx, r)
	if err != nil {
		return done, err
	}
	stored, _ := e.locks.LoadOrStore(t.sync.Name, make(chan struct{}, 1))
	lock, _ := stored.(chan struct{})
	select {
	case lock <- struct{}{}:
		defer func() { <-lock }()
	case <-ctx.Done():
		return done, fmt.Errorf("%w: wait for earlier commits: %w", gitops.ErrGit, ctx.Err())
	}
	var verb string
	for range maxAttempts {
		done, verb, err = e.attempt(ctx, t, r, change)
		if !errors.Is(err, git.ErrMoved) {
			break
		}
	}
	if done.Commit != "" {
		if e.Committed != nil {
			e.Committed(r, done.Commit, verb)
		}
		e.Log.InfoContext(ctx, "committed a definition", "addon", r.Name, "commit", done.Commit, "client", r.Who)
		if err := gitops.Refresh(ctx, e.Client, t.sync); err != nil {
			e.Log.WarnContext(ctx, "cannot request a sync; the next poll applies the commit", "gitSync", t.sync.Name, "error", err)
		}
	}
	return done, err
}

func (e *Editor) attempt(ctx context.Context, t *target, r gitops.Request, change func(*target) (edit, error)) (done gitops.Commit, verb string, err error) {
	if err := t.fetch(ctx, e.Source); err != nil {
		return done, "", err
	}
	next, err := change(t)
	err = cmp.Or(err, e.validate(t, next.text))
	if err != nil {
		return done, "", err
	}
	done.Definition = t.definitionWith(next.text)
	switch current := t.definitionWith(t.text); {
	case current == done.Definition:
	case r.Version != "" && r.Version != current.Version:
		err = &gitops.ConflictError{Current: current}
	case !r.DryRun:
		done.Commit, err = t.push(ctx, r.Who, next)
	}
	return done, next.verb, err
}

func (e *Editor) validate(t *target, text []byte) error {
	if text == nil {
		return nil
	}
	d, err := definition.Parse(t.file, text)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %w", gitops.ErrInvalid, err)
	case d.Name != t.name:
		return fmt.Errorf("%w: name is %q but must be %q", gitops.ErrInvalid, d.Name, t.name)
	}
	if err := e.Source.CheckConfinement(t.sync, &d.Spec); err != nil {
		return fmt.Errorf("%w: %w", gitops.ErrInvalid, err)
	}
	return nil
}

func (t *target) push(ctx context.Context, who string, next edit) (string, error) {
	message := fmt.Sprintf("addons: %s %s (by %s via fairlead)\n\n%s", next.verb, t.name, who, next.body)
	change := git.Change{Files: map[string][]byte{t.file: next.text}, Author: who, Message: strings.TrimSpace(message) + "\n"}
	if next.text == nil && len(t.tip.Files) == 1 {
		// Git does not store an empty folder, and a GitSync deletes no Addons while its folder is missing. A
		// placeholder file keeps the folder when its last definition is removed.
		change.Files[path.Join(t.sync.Folder(), ".gitkeep")] = []byte{}
	}
	commit, err := t.tip.Repo.Commit(ctx, t.tip.Tip, change)
	switch {
	case errors.Is(err, git.ErrRejected), errors.Is(err, git.ErrMoved):
		return "", fmt.Errorf("%w: %w", gitops.ErrRejected, err)
	case err != nil:
		return "", fmt.Errorf("%w: %w", gitops.ErrGit, err)
	}
	return commit, nil
}
