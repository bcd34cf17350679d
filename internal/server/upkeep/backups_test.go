package upkeep

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/pkg/localserver"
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
	for _, refusal = range []error{localserver.ErrEmpty, localserver.ErrRestoring} {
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
