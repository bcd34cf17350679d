//go:build verify

package postgres_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"example.com/fairlead/deploy/local/postgres/postgrestest"
	"example.com/fairlead/internal/proxies/lease/postgres"
)

func TestEachConnectionUsesTheCurrentPassword(t *testing.T) {
	admin := adminConn(t, postgrestest.Database(t))
	server := admin.Config()
	role := "rotated_" + server.Database
	execute(t, admin, "create role "+role+" superuser login password 'first'")

	base := fmt.Sprintf("host=%s port=%d dbname=%s user=%s sslmode=disable ", server.Host, server.Port, server.Database, role)
	file := filepath.Join(t.TempDir(), "uri")
	passfile := file + ".pgpass"
	place := newPlace(t, longLease, postgres.Options{DSN: base + "password=first", DSNFile: file})

	for _, step := range []struct{ name, password, path, content string }{
		{"the Secret is ahead of the database", "first", file, base + "password=second"},
		{"both have changed", "second", file, base + "password=second\n"},
		{"the file is empty", "second", file, ""},
		{"the file is cut off", "second", file, base + "password=sec"},
		{"a named file is missing", "second", file, base + "passfile=" + passfile},
		{"the named file appears", "third", passfile, "*:*:*:*:third"},
		{"only the named file changes", "fourth", passfile, "*:*:*:*:fourth"},
	} {
		t.Run(step.name, func(t *testing.T) {
			if err := os.WriteFile(step.path, []byte(step.content), 0o600); err != nil {
				t.Fatal(err)
			}

			execute(t, admin, "alter role "+role+" password '"+step.password+"'")
			execute(t, admin, "select pg_terminate_backend(pid) from pg_stat_activity where usename = $1", role)

			mustCommit(t, mustLeadPlace(t, place), put("step", step.name))
		})
	}
}
