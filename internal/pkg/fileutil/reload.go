package fileutil

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"k8s.io/utils/clock"
)

// This file, with reload_*.go, holds the parsed content of configuration files, and reloads it when they change.

// ReloadInterval is the minimum time between two reads of a file by Current.
const ReloadInterval = time.Second

// Reloaded holds the parsed content of a file. If the file becomes invalid or is deleted, the last valid content stays in
// effect and the error is logged once. A change is detected by the content, because Kubernetes updates a mounted
// volume by swapping symbolic links, and a replacement can have the same size and time.
//
// Set the exported fields and call Open. The other methods are then safe for concurrent use.
type Reloaded[T any] struct {
	// Kind names the file in messages, such as "tokens file".
	Kind, Path string
	// Parse is called once for each version of the file. It must not call the Reloaded's methods.
	Parse func([]byte) (T, error)
	Log   *slog.Logger
	Clock clock.PassiveClock
	// Settle delays a change until two consecutive checks find it, in case the file is being written.
	Settle bool

	// related is a second file that loadFiles or combine reads, or "".
	related string
	combine func(content, related []byte) ([]byte, error)
	// loadFiles, if set, takes the place of Parse.
	loadFiles func(path, related string) (T, error)

	// store is nil in a process without one.
	store *Store

	mu              sync.Mutex
	value           T
	content         string
	err             error
	checked         time.Time
	loaded, pending version
}

// version is the result of reading the files.
type version struct{ content, related, failure string }

// OpenReloaded opens a file that load reads by its path, together with a related file unless that is "".
func OpenReloaded[T any](kind, path, related string, load func(path, related string) (T, error), log *slog.Logger, c clock.PassiveClock) (*Reloaded[T], error) {
	f := &Reloaded[T]{Kind: kind, Path: path, related: related, loadFiles: load, Log: log, Clock: c}
	return f, f.Open()
}

// Combine makes the file's content the result of combine, which also gets the content of a related file. Call it
// before Open.
func (f *Reloaded[T]) Combine(related string, combine func(content, related []byte) ([]byte, error)) {
	f.related = related
	f.combine = combine
}

// Open loads the file for the first time. A missing file is an error, so that a mistyped path is noticed. If the
// process has a Store with a valid version of the file, Open uses that instead of failing, and Err reports the error.
func (f *Reloaded[T]) Open() error {
	f.store = defaultStore.Load()
	f.load(f.read())
	if f.err != nil && !f.loadLastValid() {
		return f.err
	}
	f.store.track(f.Kind, f.Path, func() error {
		f.Current() // checks the file, if that is due
		return f.Err()
	})
	return nil
}

// Current returns the last valid content. It first checks the file, unless that was done within ReloadInterval.
func (f *Reloaded[T]) Current() T {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.Clock.Since(f.checked) >= ReloadInterval {
		f.check()
	}
	return f.value
}

// Content returns the text that was last loaded from Path without an error.
func (f *Reloaded[T]) Content() []byte {
	f.mu.Lock()
	defer f.mu.Unlock()

	return []byte(f.content)
}

// Check reloads the file now if it has changed.
func (f *Reloaded[T]) Check() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.check()
}

// Err returns why the version at the last check is not in effect, or nil if it is.
func (f *Reloaded[T]) Err() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.err
}

func (f *Reloaded[T]) check() {
	found, err := f.read()
	unsettled := f.Settle && err == nil && found != f.pending
	f.pending = found
	if found == f.loaded || unsettled {
		return
	}
	f.load(found, err)
	if f.err != nil {
		f.Log.Error("the "+f.Kind+" is invalid; keeping the previous version", "error", f.err)
		return
	}
	f.Log.Info(f.Kind+" reloaded", "file", f.Path)
}

func (f *Reloaded[T]) read() (version, error) {
	f.checked = f.Clock.Now()
	var related []byte
	content, err := os.ReadFile(filepath.Clean(f.Path))
	if err == nil && f.related != "" {
		related, err = os.ReadFile(filepath.Clean(f.related))
	}
	if missing, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%s: %w; create it or correct the path", missing.Path, fs.ErrNotExist)
	}
	if err != nil {
		return version{failure: err.Error()}, fmt.Errorf("read %s: %w", f.Kind, err)
	}
	return version{content: string(content), related: string(related)}, nil
}

func (f *Reloaded[T]) load(found version, readErr error) {
	f.loaded, f.err = found, readErr
	if readErr != nil {
		return
	}

	content, err := f.combined(found)
	if err != nil {
		f.err = fmt.Errorf("%s %s with %s: %w", f.Kind, f.Path, f.related, err)

		return
	}

	value, err := f.parse(f.Path, f.related, content)
	if err != nil {
		f.err = fmt.Errorf("%s %s: %w", f.Kind, f.Path, err)
		return
	}

	f.value = value
	f.content = string(content)

	if err := errors.Join(f.store.save(f.Path, found.content), f.store.save(f.related, found.related)); err != nil {
		f.Log.Warn("cannot store the valid version of the "+f.Kind, "error", err)
	}
}

func (f *Reloaded[T]) combined(found version) ([]byte, error) {
	if f.combine == nil {
		return []byte(found.content), nil
	}

	return f.combine([]byte(found.content), []byte(found.related))
}

func (f *Reloaded[T]) parse(path, related string, content []byte) (T, error) {
	if f.loadFiles != nil {
		return f.loadFiles(path, related)
	}
	return f.Parse(content)
}

// loadLastValid puts the store's version into effect, and reports whether there is one.
func (f *Reloaded[T]) loadLastValid() bool {
	if f.store == nil {
		return false
	}
	content, err := os.ReadFile(f.store.Copy(f.Path))
	if err != nil {
		return false
	}
	if f.value, err = f.parse(f.store.Copy(f.Path), f.store.Copy(f.related), content); err != nil {
		return false
	}
	f.Log.Error("the "+f.Kind+" is invalid; starting with its last valid version", "error", f.err)
	return true
}
