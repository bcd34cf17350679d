package postgres

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// applicationPrefix starts the application_name of each database session. The rest of the name is the random ID of
// this process.
const applicationPrefix = "fairlead-lease/"

// databaseLabel names the database and its flag in error messages.
const databaseLabel = "PostgreSQL (see --leases-postgres)"

const (
	keepAliveCount = 2
	// closeTimeout limits the graceful close of a session.
	closeTimeout = time.Second
)

var errConnectionString = errors.New("the connection string is not valid: it must be like postgres://user:password@host:5432/database, with special characters as %XX")

// parse builds the connection configuration. Its errors never quote the connection string, because
// any part of an invalid one may be the password.
func parse(o Options, holder string) (*pgx.ConnConfig, error) {
	config, err := pgx.ParseConfig(strings.TrimSpace(o.DSN))
	if err == nil && strings.TrimSpace(o.DSN) == "" {
		err = errConnectionString // pgx would fall back to environment variables
	}
	if err != nil {
		var file *fs.PathError
		if errors.As(err, &file) {
			return nil, fmt.Errorf("connect to %s: %w", databaseLabel, file)
		}
		return nil, fmt.Errorf("connect to %s: %w", databaseLabel, errConnectionString)
	}
	if config.ConnectTimeout == 0 || config.ConnectTimeout > o.LeaderLease {
		config.ConnectTimeout = o.LeaderLease
	}
	dialer := &net.Dialer{KeepAliveConfig: net.KeepAliveConfig{
		Enable: true, Idle: o.keepAlive(), Interval: o.keepAlive(), Count: keepAliveCount,
	}}
	config.DialFunc = dialer.DialContext
	config.RuntimeParams["application_name"] = applicationPrefix + holder
	return config, nil
}

// sessionSettings are applied after connecting, because PgBouncer rejects them as startup
// parameters.
func sessionSettings(o Options) map[string]string {
	return map[string]string{
		"search_path": pgx.Identifier{o.schema}.Sanitize(),
		// An acknowledged lease must be durable regardless of the server's default.
		"synchronous_commit": "on",
		// At this isolation level, a statement that waited for the lock on the leader row rechecks the updated
		// row. The leader election depends on that.
		"default_transaction_isolation": "read committed",
		// A frozen or partitioned replica must not hold locks for long.
		"lock_timeout":                        milliseconds(o.LeaderLease / 2),
		"statement_timeout":                   milliseconds(o.LeaderLease * 3 / 2),
		"idle_in_transaction_session_timeout": "1s",
		"tcp_keepalives_idle":                 milliseconds(o.keepAlive()),
		"tcp_keepalives_interval":             milliseconds(o.keepAlive()),
		"tcp_keepalives_count":                strconv.Itoa(keepAliveCount),
		"tcp_user_timeout":                    milliseconds(o.keepAlive() * (keepAliveCount + 1)),
		// Query plans are cached. A table scan that was planned while the tables were small would still be used
		// after they have grown, so force index scans.
		"enable_seqscan":    "off",
		"enable_bitmapscan": "off",
		"jit":               "off",
	}
}

func milliseconds(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) + "ms" }

func (p *Place) connect(ctx context.Context) (*pgx.Conn, error) {
	conn, err := p.dial(ctx)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w: check that the server runs, and the connection string", databaseLabel, connectCause(err))
	}
	ctx, cancel := context.WithTimeout(ctx, p.options.LeaderLease)
	defer cancel()
	if _, err := conn.Exec(ctx, "SELECT set_config(key, value, false) FROM json_each_text($1)", sessionSettings(p.options)); err != nil {
		disconnect(conn)
		return nil, fmt.Errorf("configure the session in %s: %w", databaseLabel, err)
	}
	return conn, nil
}

// dial connects with the current connection string. If a new one fails, dial tries the previous one, because a Secret
// may be updated before the database is.
func (p *Place) dial(ctx context.Context) (conn *pgx.Conn, err error) {
	previous := p.config.Load()

	config, err := p.reread()
	if err == nil {
		conn, err = pgx.ConnectConfig(ctx, config)
	}

	switch {
	case err == nil:
		p.config.Store(config)

		return conn, nil
	case config != nil && config.ConnString() == previous.ConnString():
		return nil, err
	}

	slog.WarnContext(ctx, "cannot use the new connection string of "+databaseLabel+"; trying the previous one", "error", connectCause(err))

	return pgx.ConnectConfig(ctx, previous)
}

// reread reads the connection string and the files that it names, such as sslrootcert and passfile.
func (p *Place) reread() (*pgx.ConnConfig, error) {
	o := p.options
	if o.DSNFile != "" {
		dsn, err := os.ReadFile(o.DSNFile)
		if err != nil {
			return nil, err
		}

		o.DSN = string(dsn)
	}

	return parse(o, p.holder)
}

// connectCause strips pgx's connection string prefix from err and merges the duplicate errors of attempts with
// and without TLS.
func connectCause(err error) error {
	var failed *pgconn.ConnectError
	if errors.As(err, &failed) {
		err = failed.Unwrap()
	}
	var tries interface{ Unwrap() []error }
	if !errors.As(err, &tries) {
		return err
	}
	var different []error
	for _, try := range tries.Unwrap() {
		if !slices.ContainsFunc(different, func(e error) bool { return e.Error() == try.Error() }) {
			different = append(different, try)
		}
	}
	return errors.Join(different...)
}

// disconnect closes a session and ignores errors. If the close request does not reach PostgreSQL, PostgreSQL ends
// the session itself once its TCP keepalives fail.
func disconnect(conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	_ = conn.Close(ctx)
}
