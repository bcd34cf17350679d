package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"example.com/fairlead/cmd/cli"
)

// backupEvery leaves time for retries within the hour in which a change is promised to be in a backup.
const backupEvery = 30 * time.Minute

// backUp writes today's backup if that is due, and only then deletes old ones. message is for `fairlead status`.
func (m *Maintainer) backUp(ctx context.Context, now time.Time) (message string, firstOfDay bool, err error) {
	file := filepath.Join(m.StateDir, backupsDir, dailyPrefix+now.UTC().Format(time.DateOnly)+dailySuffix)

	existed := isPresent(file)
	if existed && now.Before(m.nextBackup) {
		return file, false, nil
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return "", false, err
	}
	err = m.Backup(ctx, file)
	if errors.Is(err, cli.ErrStateEmpty) || errors.Is(err, cli.ErrStateLost) {
		m.lastEmpty = now
	}
	sinceEmpty := now.Sub(m.lastEmpty)
	switch {
	case errors.Is(err, cli.ErrStateEmpty), errors.Is(err, cli.ErrRestoring) && sinceEmpty < backupEvery:
		return "none is written, and earlier ones are retained: " + err.Error(), false, nil
	case err != nil && existed:
		return "", false, fmt.Errorf("today's backup is out of date: %w", err)
	case err != nil:
		return "", false, fmt.Errorf("today's backup is missing: %w", err)
	}
	// The first backup after an import catches only its beginning, so the interval starts short and doubles.
	m.nextBackup = now.Add(min(sinceEmpty, backupEvery))

	// rotate counts today's file among those that it retains, although the second pattern does not match it.
	return file, !existed, errors.Join(
		rotate(file, dailyPrefix+"????-??-??"+dailySuffix, m.KeepBackups),
		rotate(file, cli.EmptiedPrefix+"*"+dailySuffix, m.KeepBackups+1))
}
