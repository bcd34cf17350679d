//go:build node

package postgres_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/fairlead/deploy/local/postgres"
	"example.com/fairlead/internal/pkg/ports"
)

// PostgreSQL refuses to run as root, so root starts it as another user.
func TestNodeStartReportsADirectoryThatTheServerUserCannotReach(t *testing.T) {
	free, err := ports.Reserve(1)
	if err != nil {
		t.Fatal(err)
	}
	defer free.Release()
	closed := filepath.Join(openDir(t), "closed")
	if err := os.Mkdir(closed, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := start(t, postgres.Options{Dir: filepath.Join(closed, "server"), Port: free.Ports[0]}); err == nil || !strings.Contains(err.Error(), "chmod o+x") {
		t.Errorf("start gave %v", err)
	}
}
