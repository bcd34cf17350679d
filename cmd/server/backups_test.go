package server

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/cmd/cli"
)

func TestEmptiedInstallationRetainsItsBackupUntilItIsRestored(t *testing.T) {
	start := time.Date(2026, 3, 5, 12, 0, 0, 0, time.UTC)
	var elapsed time.Duration
	var written []time.Duration
	var refusal error
	m := &Maintainer{StateDir: t.TempDir(), KeepBackups: 1, Log: quiet, Backup: func(_ context.Context, file string) error {
		if refusal != nil {
			return refusal
		}
		written = append(written, elapsed/time.Minute)
		return os.WriteFile(file, nil, 0o600)
	}}
	write(t, m.StateDir, "backups/fairlead-2026-03-04.backup", "")

	for _, refusal = range []error{cli.ErrStateEmpty, cli.ErrRestoring} {
		if _, _, err := m.backUp(t.Context(), start); err != nil {
			t.Errorf("%v is reported as a failure: %v", refusal, err)
		}
	}
	if _, _, err := m.backUp(t.Context(), start.Add(backupEvery)); err == nil {
		t.Error("a restore that stays unfinished is not reported")
	}
	if diff := cmp.Diff([]string{"fairlead-2026-03-04.backup"}, backups(t, m.StateDir)); diff != "" {
		t.Errorf("backups (-want +got):\n%s", diff)
	}

	refusal = nil
	for elapsed = time.Minute; elapsed < 2*time.Hour; elapsed += time.Minute {
		if _, _, err := m.backUp(t.Context(), start.Add(elapsed)); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff([]time.Duration{1, 2, 4, 8, 16, 32, 62, 92}, written); diff != "" {
		t.Errorf("minutes with a backup (-want +got):\n%s", diff)
	}
}

func TestLostEtcdIsReportedUntilItIsRestored(t *testing.T) {
	var refusal error
	now := time.Date(2026, 3, 5, 12, 0, 0, 0, time.UTC)
	m := &Maintainer{StateDir: t.TempDir(), KeepBackups: 1, Log: quiet, Backup: func(context.Context, string) error { return refusal }}

	refusal = cli.ErrStateLost
	if _, _, err := m.backUp(t.Context(), now); !errors.Is(err, cli.ErrStateLost) {
		t.Errorf("error = %v, want ErrLost", err)
	}

	refusal = cli.ErrRestoring

	if _, _, err := m.backUp(t.Context(), now.Add(time.Minute)); err != nil {
		t.Errorf("a restore in progress is reported as a failure: %v", err)
	}
}

func TestBackupsFromBeforeAnEmptyingAreBounded(t *testing.T) {
	m := &Maintainer{StateDir: t.TempDir(), KeepBackups: 2, Log: quiet, Backup: func(_ context.Context, file string) error {
		return os.WriteFile(file, nil, 0o600)
	}}
	for _, name := range []string{"1", "2", "3"} {
		write(t, m.StateDir, "backups/before-emptied-"+name+".backup", "")
	}

	if _, _, err := m.backUp(t.Context(), time.Date(2026, 3, 5, 12, 0, 0, 0, time.UTC)); err != nil {
		t.Fatal(err)
	}

	want := []string{"before-emptied-2.backup", "before-emptied-3.backup", "fairlead-2026-03-05.backup"}
	if diff := cmp.Diff(want, backups(t, m.StateDir)); diff != "" {
		t.Errorf("backups (-want +got):\n%s", diff)
	}
}
