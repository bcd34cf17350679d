package server

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/api/client"
)

var quiet = slog.New(slog.DiscardHandler)

func write(t *testing.T, dir, name, text string) {
	t.Helper()
	file := filepath.Join(dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func backups(t *testing.T, stateDir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(stateDir, backupsDir))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func TestDailyBackupsAreRotatedOnlyAfterASuccess(t *testing.T) {
	defragmentations := 0
	var failure error
	m := &Maintainer{StateDir: t.TempDir(), KeepBackups: 2, Log: quiet, Backup: func(_ context.Context, file string) error {
		if failure != nil {
			return failure
		}
		return os.WriteFile(file, nil, 0o600)
	}}
	m.Defragment = func(context.Context) error {
		defragmentations++
		return nil
	}
	write(t, m.StateDir, "backups/fairlead-mine.backup", "")
	day := func(n int) time.Time { return time.Date(2026, 3, n, 12, 0, 0, 0, time.UTC) }
	want := func(names ...string) {
		t.Helper()
		if diff := cmp.Diff(append(names, "fairlead-mine.backup"), backups(t, m.StateDir)); diff != "" {
			t.Errorf("backups (-want +got):\n%s", diff)
		}
	}
	for _, n := range []int{5, 5, 6, 7} {
		m.round(t.Context(), day(n))
	}
	want("fairlead-2026-03-06.backup", "fairlead-2026-03-07.backup")
	if defragmentations != 3 {
		t.Errorf("defragmentations = %d, want 3", defragmentations)
	}

	failure = errors.New("no space left on device")
	m.round(t.Context(), day(8))
	want("fairlead-2026-03-06.backup", "fairlead-2026-03-07.backup")
	down := client.Component{Name: "backup", State: client.ComponentDown, Message: "today's backup is missing: no space left on device"}
	if got := m.States()[1]; got != down {
		t.Errorf("state = %+v, want %+v", got, down)
	}

	// After the clock has moved back, the newest backup has the lowest name.
	failure = nil
	m.round(t.Context(), day(1))
	want("fairlead-2026-03-01.backup", "fairlead-2026-03-07.backup")
}

func TestUpgrade(t *testing.T) {
	first := Versions{"fairlead": "v0.5.1", "etcd": "3.6.4", "kube-apiserver": "1.34.3", "temporal": "1.31.0"}
	tests := []struct {
		program, version string
		copies           int
		newTemporal      bool
		refusal          string
	}{
		{program: "fairlead", version: "v0.5.1"},
		{program: "fairlead", version: "v0.6.0", copies: 1},
		{program: "fairlead", version: "v0.5.0", copies: 1},
		{program: "fairlead", version: "9be99fe7", copies: 1},
		{program: "fairlead", version: "v0.4.9", refusal: "last used by fairlead v0.5.1"},
		{program: "etcd", version: "3.7.0", copies: 1},
		{program: "etcd", version: "3.4.16", refusal: "last used by etcd 3.6.4"},
		{program: "kube-apiserver", version: "1.30.3", refusal: "last used by kube-apiserver 1.34.3"},
		{program: "temporal", version: "1.30.0", copies: 1, newTemporal: true},
		{program: "temporal", version: "1.32.4", copies: 1},
		{program: "temporal", version: "1.33.0", copies: 1, newTemporal: true},
	}
	for _, tt := range tests {
		t.Run(tt.program+" "+tt.version, func(t *testing.T) {
			dir := t.TempDir()
			if err := UpgradeStateDir(dir, first, io.Discard); err != nil {
				t.Fatal(err)
			}
			write(t, dir, "etcd/member/snap/db", "objects")
			write(t, dir, "leases.db", "leases")
			write(t, dir, "temporal/temporal.db", "work")
			next := Versions{"fairlead": first["fairlead"], "etcd": first["etcd"], "kube-apiserver": first["kube-apiserver"], "temporal": first["temporal"]}
			next[tt.program] = tt.version
			for range 2 { // a service whose start fails is started again
				err := UpgradeStateDir(dir, next, io.Discard)
				if (err == nil) != (tt.refusal == "") || err != nil && !strings.Contains(err.Error(), tt.refusal) {
					t.Fatalf("error = %v, want %q", err, tt.refusal)
				}
			}

			if isPresent(filepath.Join(dir, "temporal")) == tt.newTemporal {
				t.Errorf("Temporal's database is deleted: %t, want %t", !tt.newTemporal, tt.newTemporal)
			}
			copies := backups(t, dir)
			if len(copies) != tt.copies {
				t.Fatalf("copies = %v, want %d", copies, tt.copies)
			}
			for _, name := range copies {
				saved := filepath.Join(dir, backupsDir, name)
				objects, _ := os.ReadFile(filepath.Join(saved, "etcd/member/snap/db"))
				leases, _ := os.ReadFile(filepath.Join(saved, "leases.db"))
				versions, _ := readRecorded(saved)
				if string(objects) != "objects" || string(leases) != "leases" || !cmp.Equal(versions, first) {
					t.Errorf("the copy has %q, %q and %v", objects, leases, versions)
				}
			}
		})
	}
}

func TestConversionThatWasInterruptedBetweenItsRenamesIsFinished(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "etcd.old/member/snap/db", "old")
	write(t, dir, "etcd.new/member/snap/db", "converted")
	write(t, dir, "etcd.new/"+retainedProgram, "")

	if err := UpgradeStateDir(dir, Versions{"etcd": "3.7.0"}, io.Discard); err != nil {
		t.Fatal(err)
	}
	if data, err := os.ReadFile(filepath.Join(dir, "etcd/member/snap/db")); string(data) != "converted" {
		t.Errorf("etcd's data = %q (%v), want the converted data", data, err)
	}
}
