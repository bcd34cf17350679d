package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"go.temporal.io/server/common/config"
	"go.temporal.io/server/common/log"
	"go.temporal.io/server/common/metrics"
	"go.temporal.io/server/common/persistence/sql"
	"go.temporal.io/server/common/persistence/sql/sqlplugin"
	"go.temporal.io/server/common/persistence/sql/sqlplugin/sqlite"
	"go.temporal.io/server/common/resolver"
	sqliteschema "go.temporal.io/server/schema/sqlite"
)

// databaseConfig configures the database file named on the command line, or an in-memory database if none is
// named.
func databaseConfig(o options) *config.SQL {
	db := &config.SQL{
		PluginName:        sqlite.PluginName,
		DatabaseName:      uriPath(o.DBFilename),
		ConnectAttributes: map[string]string{"mode": "rw"},
	}
	if o.DBFilename == "" {
		db.DatabaseName = "fairlead" + strconv.Itoa(os.Getpid())
		db.ConnectAttributes = map[string]string{"mode": "memory", "cache": "shared"}
	}
	for name, value := range o.Pragmas {
		db.ConnectAttributes[name] = value
	}
	return db
}

// uriPath escapes the characters that are special in a SQLite URI.
func uriPath(file string) string {
	return strings.NewReplacer("%", "%25", "?", "%3f", "#", "%23").Replace(file)
}

// prepareDatabase creates the database, namespaces and search attributes that are missing. It runs before the
// server starts, because a running server takes seconds to notice new namespaces and attributes.
func prepareDatabase(ctx context.Context, o options, cfg *config.SQL) error {
	if o.DBFilename != "" {
		if err := createDatabaseFile(o.DBFilename, cfg); err != nil {
			return err
		}
	}
	db, err := sql.NewSQLDB(sqlplugin.DbKindUnknown, cfg, resolver.NewNoopResolver(), log.NewNoopLogger(), metrics.NoopMetricsHandler)
	if err != nil {
		return fmt.Errorf("open the database %s: %w", o.DBFilename, err)
	}
	for _, name := range o.Namespaces {
		if err := prepareNamespace(ctx, db, name, o); err != nil {
			return fmt.Errorf("prepare namespace %s in the database %s: %w", name, o.DBFilename, err)
		}
	}
	return db.Close()
}

// createDatabaseFile sets up a missing database in a temporary file and renames it, so that a crash cannot
// leave a partial one.
func createDatabaseFile(file string, cfg *config.SQL) error {
	_, err := os.Stat(file) // #nosec G703 -- the path is the caller's to choose
	if err == nil {
		return nil
	}
	if !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("open the database: %w", err)
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o750); err != nil { // #nosec G703 -- the path is the caller's to choose
		return fmt.Errorf("create the database's folder: %w", err)
	}
	draftFile := file + ".new"
	draft := *cfg
	draft.DatabaseName = uriPath(draftFile)
	// Drop the configured pragmas, which by default enable the write-ahead log. Without that log, the temporary
	// database is a single file that can be renamed.
	draft.ConnectAttributes = map[string]string{"mode": "rwc"}
	// Remove leftover files, or SQLite would replay a deleted database's log into the new one.
	for _, old := range []string{draftFile, draftFile + "-journal", file + "-wal", file + "-shm", file + "-journal"} {
		if err := os.RemoveAll(old); err != nil { // #nosec G703 -- the path is the caller's to choose
			return fmt.Errorf("remove stale database files: %w", err)
		}
	}
	if err := sqliteschema.SetupSchema(&draft); err != nil {
		return fmt.Errorf("set up the database %s: %w", draftFile, err)
	}
	if err := os.Rename(draftFile, file); err != nil { // #nosec G703 -- the path is the caller's to choose
		return fmt.Errorf("rename the new database: %w", err)
	}
	return nil
}

// closeDatabase checkpoints the write-ahead log, so that the database file is self-contained. SQLite would do this
// itself when the last connection closes, but the Temporal server never closes its connection pool.
func closeDatabase(cfg *config.SQL) error {
	db, err := sql.NewSQLAdminDB(sqlplugin.DbKindUnknown, cfg, resolver.NewNoopResolver(), log.NewNoopLogger(), metrics.NoopMetricsHandler)
	if err != nil {
		return fmt.Errorf("close the database: %w", err)
	}
	if err := db.Exec("PRAGMA wal_checkpoint(TRUNCATE)"); err != nil {
		return fmt.Errorf("close the database: %w", err)
	}
	return db.Close()
}
