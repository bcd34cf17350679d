package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/deploy/local/child"
)

const (
	// checkEvery is short because a disk can fill quickly. A check takes a few milliseconds.
	checkEvery = 10 * time.Second
	// taskTimeout bounds one round of maintenance.
	taskTimeout = 10 * time.Minute
	// minFreeBytes leaves room for etcd's next two log segments, and for a copy of a database of usual size.
	minFreeBytes = 256 << 20

	backupsDir               = "backups"
	dailyPrefix, dailySuffix = "fairlead-", ".backup"
)

// Maintainer performs the periodic maintenance of a running server.
type Maintainer struct {
	StateDir string
	// Defragment shrinks etcd's database.
	Defragment func(context.Context) error
	// Backup writes or replaces a backup, atomically. It may decline with cli.ErrStateEmpty, ErrLost or ErrRestoring.
	Backup func(ctx context.Context, file string) error
	// KeepBackups is the number of daily backups to retain, at least 1.
	KeepBackups int
	Log         *slog.Logger

	// nextBackup is when today's backup is written again, and lastEmpty when there was last nothing to back up.
	nextBackup, lastEmpty time.Time

	mu     sync.Mutex
	states []client.Component
}

// Run performs maintenance until ctx is canceled. A task that fails is retried in the next round.
func (m *Maintainer) Run(ctx context.Context) {
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for {
		m.round(ctx, time.Now())
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// States returns the latest result of each task. It is safe to call while Run runs.
func (m *Maintainer) States() []client.Component {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.states)
}

// componentsOf describes supervised servers for `fairlead status`.
func componentsOf(servers []child.Status) (states []client.Component) {
	for _, s := range servers {
		c := client.Component{Name: "server/" + s.Name, State: client.ComponentUp}
		if s.Restarts > 0 {
			c.Message = fmt.Sprintf("restarts: %d; last exit at %s: %s", s.Restarts, s.ExitedAt.UTC().Format(time.RFC3339), s.LastExit)
		}

		switch {
		case s.Unanswered != nil:
			c.State = client.ComponentDown
			c.Message = fmt.Sprintf("does not answer, and is restarted if that lasts for minutes; see %s; %v", s.LogFile, s.Unanswered)
		case !s.Up:
			c.State = client.ComponentDown
			c.Message = fmt.Sprintf("restarting; see %s; %s", s.LogFile, c.Message)
		}

		states = append(states, c)
	}
	return states
}

func (m *Maintainer) round(ctx context.Context, now time.Time) {
	task, cancel := context.WithTimeout(ctx, taskTimeout)
	defer cancel()
	report := func(name, message string, err error) {
		if ctx.Err() == nil { // a task that the shutdown interrupts has not failed
			m.report(name, message, err)
		}
	}
	free, diskErr := checkDisk(m.StateDir)
	report("disk", free, diskErr)

	message, firstOfDay, err := m.backUp(task, now)
	report("backup", message, err)
	if firstOfDay && diskErr == nil {
		if err := m.Defragment(task); err != nil && ctx.Err() == nil {
			m.Log.Warn("cannot defragment etcd; retrying tomorrow", "error", err)
		}
	}
}

// report stores the result of a task, and logs when the task starts to fail or recovers.
func (m *Maintainer) report(name, message string, err error) {
	state := client.Component{Name: name, State: client.ComponentUp, Message: message}
	if err != nil {
		state.State, state.Message = client.ComponentDown, err.Error()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	i := slices.IndexFunc(m.states, func(c client.Component) bool { return c.Name == name })
	if i < 0 {
		i = len(m.states)
		m.states = append(m.states, client.Component{State: client.ComponentUp})
	}
	switch changed := m.states[i].State != state.State; {
	case changed && err != nil:
		m.Log.Error("maintenance needs attention", "component", name, "error", err)
	case changed:
		m.Log.Info("maintenance has recovered", "component", name)
	}
	m.states[i] = state
}

// checkDisk describes the free space of dir's file system, or returns an error if there is too little.
func checkDisk(dir string) (string, error) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil {
		return "", fmt.Errorf("read the free space of %s: %w", dir, err)
	}
	free := fs.Bavail * uint64(fs.Bsize) // #nosec G115 -- a block size is positive
	if free < minFreeBytes {
		return "", fmt.Errorf("only %d MiB are free for %s; on a full disk, changes and new leases are refused", free>>20, dir)
	}
	return fmt.Sprintf("%.1f GiB free", float64(free)/(1<<30)), nil
}

// rotate retains newest and the last keep-1 of its siblings that match pattern, in the order of their names.
func rotate(newest, pattern string, keep int) error {
	dir := filepath.Dir(newest)
	entries, err := os.ReadDir(dir)
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool {
		matches, _ := filepath.Match(pattern, e.Name()) // the patterns are valid
		return !matches || e.Name() == filepath.Base(newest)
	})
	for _, e := range entries[:max(0, len(entries)-keep+1)] {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	return err
}
