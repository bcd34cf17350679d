//go:build verify

package postgres_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"

	"example.com/fairlead/deploy/local/postgres/postgrestest"
	"example.com/fairlead/internal/pkg/ports"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestLeadershipPassesThroughPgBouncer(t *testing.T) {
	t.Parallel()
	direct := postgrestest.Database(t)
	pooled := startPgBouncer(t, direct)
	for _, key := range []string{"first", "second"} { // the second leader reuses a server connection
		j := mustLead(t, pooled)
		mustCommit(t, j, put(key, "value"))
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
	}
	want := map[string]string{"1 first": "value", "1 second": "value"}
	if diff := cmp.Diff(want, stored(t, mustLead(t, direct))); diff != "" {
		t.Error(diff)
	}
}

// startPgBouncer returns the connection string of a session-mode pool in front of dsn.
func startPgBouncer(t *testing.T, dsn string) string {
	t.Helper()
	free, err := ports.Reserve(1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(free.Release)
	server := adminConn(t, dsn).Config()
	config := fmt.Sprintf(`[databases]
pooled = host=%s port=%d dbname=%s user=%s password='%s'
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = any
pool_mode = session
`, server.Host, server.Port, server.Database, server.User, server.Password, free.Ports[0])
	if os.Geteuid() == 0 {
		config += "user = nobody\n"
	}
	path := filepath.Join(t.TempDir(), "pgbouncer.ini")
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		program = "/usr/sbin/pgbouncer" // only on root's PATH in Debian
	}
	cmd := exec.CommandContext(t.Context(), program, path)
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	pooled := fmt.Sprintf("postgres://any@127.0.0.1:%d/pooled?sslmode=disable", free.Ports[0])
	eventually.Until(t, "PgBouncer accepts connections", func() bool {
		conn, err := pgx.Connect(t.Context(), pooled)
		return err == nil && conn.Close(t.Context()) == nil
	})
	return pooled
}
