package server

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyAnUpgradeExecutesTheRetainedEtcd(t *testing.T) {
	for _, tt := range []struct {
		name, installed string
		// record replaces the record of the version. "none" deletes it, as in a directory of 0.6.0.
		record  string
		refused bool
	}{
		{name: "restart", installed: "3.6.4"},
		{name: "patch release", installed: "3.6.5"},
		{name: "restart without a record", installed: "3.6.4", record: "none"},
		{name: "restart with a damaged record", installed: "3.6.4", record: "3."},
		{name: "patch release without a record", installed: "3.6.5", record: "none", refused: true},
		{name: "conversion", installed: "3.7.0", refused: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			if err := ConvertEtcd(t.Context(), dir, installServers(t, "3.6.4", "1.34.3"), io.Discard); err != nil {
				t.Fatal(err)
			}

			write(t, dir, "etcd/member/snap/db", "objects")

			if tt.record == "none" {
				_ = os.Remove(filepath.Join(dir, "etcd/program.version"))
			} else if tt.record != "" {
				write(t, dir, "etcd/program.version", tt.record)
			}

			installed := installServers(t, tt.installed, "1.34.3")

			for range 2 {
				// Without its execute bits, the copy fails as on a noexec mount, even for root.
				if err := os.Chmod(filepath.Join(dir, etcdDir, retainedProgram), 0o600); err != nil {
					t.Fatal(err)
				}

				err := ConvertEtcd(t.Context(), dir, installed, io.Discard)
				if (err != nil) != tt.refused || tt.refused && !strings.Contains(err.Error(), "mounted noexec") {
					t.Fatalf("error = %v; want one that names noexec: %t", err, tt.refused)
				}
			}
		})
	}
}
