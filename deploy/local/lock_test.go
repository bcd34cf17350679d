package local

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyAServerAcceptsARestoredDirectory(t *testing.T) {
	for _, tt := range []struct {
		content          string
		server, accepted bool
	}{
		{restoredMarker, true, true},
		{restoredMarker, false, false}, // `fairlead dev --clean` would delete it
		{"photos", true, false},
	} {
		dir := t.TempDir()
		for _, name := range []string{tt.content, "credentials"} {
			if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
				t.Fatal(err)
			}
		}

		f, err := lock(dir, tt.server, owner{})
		if (err == nil) != tt.accepted {
			t.Errorf("%+v: error = %v", tt, err)
		}

		_ = f.Close() // f is nil after a refusal
	}
}
