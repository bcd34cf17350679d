package server

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"go.temporal.io/api/workflowservice/v1"

	"example.com/fairlead/temporal/runs"
)

const (
	// lowSpaceLimit replaces a larger limit of Temporal's database while the disk is almost full.
	lowSpaceLimit = 16 << 20
	// resetPause is the least time between two resets. The open runs of a large fleet may exceed the limit by themselves.
	resetPause = time.Hour
	// trimPause lets Temporal carry out the deletions, which it queues, before the size is judged again.
	trimPause = time.Minute
)

// Space bounds Temporal's database, and deletes disposable files while the disk is almost full.
type Space struct {
	StateDir string
	// Limit is the size in bytes of Temporal's data above which the oldest closed runs are deleted.
	Limit int64
	// Temporal serves Namespace from the database in StateDir. It is nil if the server is not Fairlead's own.
	Temporal  workflowservice.WorkflowServiceClient
	Namespace string
	// Reset restarts Temporal with an empty database.
	Reset func(reason string) error
	Log   *slog.Logger

	lastReset, lastTrim time.Time
}

// FreeSpace does the work of a Space before the servers start, so that they and an upgrade have space to write.
func FreeSpace(ctx context.Context, stateDir string, limit int64, log *slog.Logger) error {
	s := Space{StateDir: stateDir, Limit: limit, Log: log, Reset: func(reason string) error {
		log.Warn("resetting Temporal", "reason", reason)
		return os.RemoveAll(filepath.Join(stateDir, temporalDir))
	}}
	return s.round(ctx, time.Now(), lowOnSpace)
}

// Run checks the sizes until ctx is canceled.
func (s *Space) Run(ctx context.Context) {
	for tick := time.Tick(checkEvery); ; {
		if err := s.round(ctx, time.Now(), lowOnSpace); err != nil && ctx.Err() == nil {
			s.Log.Warn("cannot free disk space; retrying", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
	}
}

func (s *Space) round(ctx context.Context, now time.Time, low func(dir string) bool) error {
	for _, path := range s.disposable() {
		if low(s.StateDir) {
			s.Log.Warn("the disk is almost full; deleting a disposable directory", "path", path)
			if err := os.RemoveAll(path); err != nil {
				s.Log.Warn("cannot free disk space", "error", err)
			}
		}
	}
	limit, cause := s.Limit, "it had twice the size of --temporal-max-size"
	if limit > lowSpaceLimit && low(s.StateDir) {
		limit, cause = lowSpaceLimit, "the disk was almost full"
	}
	size, used := databaseSize(filepath.Join(s.StateDir, temporalDir, "temporal.db"))
	switch {
	case size/2 > limit && now.Sub(s.lastReset) >= resetPause:
		// SQLite reuses the pages of deleted runs, but only a new file returns them to the file system.
		s.lastReset = now
		return s.Reset(fmt.Sprintf("its database of %d MiB was deleted, because %s", size>>20, cause))
	case used > limit && s.Temporal != nil && now.Sub(s.lastTrim) >= trimPause:
		s.lastTrim = now
		// The margin spares listing every run in each round.
		return s.trim(ctx, 0.8*float64(limit)/float64(used))
	}
	return nil
}

// disposable returns the files that Fairlead does not need, least useful first. The newest copy from before an
// upgrade is not among them, because it undoes that upgrade.
func (s *Space) disposable() (paths []string) {
	glob := func(pattern string) []string {
		names, _ := fs.Glob(os.DirFS(s.StateDir), pattern) // the patterns are valid
		return names
	}
	copies := glob(backupsDir + "/" + copyPrefix + "*")
	for _, name := range slices.Concat(glob(temporalDir+"/damaged"), copies[:max(0, len(copies)-1)]) {
		paths = append(paths, filepath.Join(s.StateDir, name))
	}
	return paths
}

// trim deletes the closed runs but for the newest, which are the given fraction of them.
func (s *Space) trim(ctx context.Context, fraction float64) error {
	ctx, cancel := context.WithTimeout(ctx, trimPause) // the next round continues
	defer cancel()

	history := runs.History{Temporal: s.Temporal, Namespace: s.Namespace}

	return history.Trim(ctx, runs.ClosedRuns, func(count int) int { return int(fraction * float64(count)) })
}

// databaseSize returns the size of a SQLite file and of its pages in use, as of the last checkpoint. The offsets are
// those of https://www.sqlite.org/fileformat.html. A missing or damaged file has size 0.
func databaseSize(file string) (size, used int64) {
	f, err := os.Open(file) // #nosec G304 -- in the state directory
	if err != nil {
		return 0, 0
	}
	defer func() { _ = f.Close() }()
	var header [40]byte
	if _, err := io.ReadFull(f, header[:]); err != nil || string(header[:15]) != "SQLite format 3" {
		return 0, 0
	}
	pageSize := int64(binary.BigEndian.Uint16(header[16:]))
	pages, free := int64(binary.BigEndian.Uint32(header[28:])), int64(binary.BigEndian.Uint32(header[36:]))
	return pages * pageSize, (pages - free) * pageSize
}

func lowOnSpace(dir string) bool {
	var disk syscall.Statfs_t
	return syscall.Statfs(dir, &disk) == nil && disk.Bavail*uint64(disk.Bsize) < minFreeBytes // #nosec G115 -- a block size is positive
}
