package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// createTablesSQL creates all tables in one transaction, so if the leader table exists, all do. The key column is
// bytea because keys are arbitrary bytes. The table names are unqualified, so the connection's search_path selects
// the schema.
const createTablesSQL = `
CREATE TABLE IF NOT EXISTS state (
	kind  smallint NOT NULL,
	key   bytea NOT NULL,
	value bytea NOT NULL,
	PRIMARY KEY (kind, key)
);
CREATE TABLE IF NOT EXISTS leader (
	one        boolean PRIMARY KEY DEFAULT true CHECK (one),
	epoch      bigint NOT NULL,
	holder     text NOT NULL,
	url        text NOT NULL,
	expires_at timestamptz NOT NULL
);
INSERT INTO leader (epoch, holder, url, expires_at) VALUES (0, '', '', 'epoch') ON CONFLICT DO NOTHING;`

// checkTablesSQL reports whether the schema and the tables exist. The check lets a role without the CREATE
// privilege use existing tables: CREATE ... IF NOT EXISTS requires that privilege even if the object exists.
const checkTablesSQL = `SELECT to_regnamespace($1) IS NOT NULL, to_regclass($1 || '.leader') IS NOT NULL`

// createRaceCodes are the SQLSTATEs with which IF NOT EXISTS fails when another session creates the same
// object: unique_violation in a catalog, duplicate_schema, duplicate_table, duplicate_object, and
// lock_not_available if that session is slow.
var createRaceCodes = []string{"23505", "42P06", "42P07", "42710", lockNotAvailable}

// createTries is the maximum number of attempts to create the tables. An attempt is retried only if it fails with
// one of createRaceCodes.
const createTries = 5

// ensureTables creates missing tables. It is safe to run in several replicas at once.
func (p *Place) ensureTables(ctx context.Context, conn *pgx.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, createTries*p.options.LeaderLease)
	defer cancel()
	var err error
	for range createTries {
		err = p.createTables(ctx, conn)
		var pgErr *pgconn.PgError
		if !errors.As(err, &pgErr) || !slices.Contains(createRaceCodes, pgErr.Code) {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("create the tables in schema %s: %w", p.options.schema, err)
	}
	return nil
}

func (p *Place) createTables(ctx context.Context, conn *pgx.Conn) error {
	schema := pgx.Identifier{p.options.schema}.Sanitize()
	var hasSchema, hasTables bool
	if err := conn.QueryRow(ctx, checkTablesSQL, schema).Scan(&hasSchema, &hasTables); err != nil {
		return err
	}
	if hasTables {
		return nil
	}
	statements := createTablesSQL
	if !hasSchema {
		statements = "CREATE SCHEMA IF NOT EXISTS " + schema + ";" + createTablesSQL
	}
	// Multiple statements without arguments run as one transaction.
	_, err := conn.Exec(ctx, statements)
	return err
}
