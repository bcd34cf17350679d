//go:build verify

package postgres_test

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"example.com/fairlead/deploy/local/postgres/postgrestest"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/postgres"
)

// envLead holds a connection string, and makes the test binary run as a replica on that database.
const envLead = "POSTGRES_TEST_LEAD"

const (
	url = "http://replica.test"

	// electionTimeout is generous, for a busy machine.
	electionTimeout = time.Minute

	// longLease is the leader lease in tests in which it must not expire.
	longLease = 20 * time.Second
	// shortLease is the leader lease in tests that wait for its expiry. It also limits each statement.
	shortLease = 10 * time.Second
)

func TestMain(m *testing.M) {
	if dsn := os.Getenv(envLead); dsn != "" {
		_, _ = fmt.Fprintln(os.Stdout, "error", runReplica(dsn))
		os.Exit(1)
	}
	os.Exit(postgrestest.Main(m))
}

// runReplica becomes the leader, commits in a loop and prints each acknowledged commit, until one fails.
func runReplica(dsn string) error {
	ctx := context.Background()
	place, err := postgres.NewFor(shortLease, postgres.Options{DSN: dsn, URL: url})
	if err != nil {
		return err
	}
	j, err := place.Lead(ctx)
	if err != nil {
		return err
	}
	for i := 0; ; i++ {
		if err := j.Commit(ctx, []lease.Change{put("n", strconv.Itoa(i)), put("n/"+strconv.Itoa(i), "kept")}); err != nil {
			return err
		}
		if _, err := fmt.Fprintln(os.Stdout, "kept", i); err != nil {
			return err
		}
		time.Sleep(time.Millisecond) // paces the load; no condition is awaited
	}
}

func newPlace(t testing.TB, timeToLive time.Duration, o postgres.Options) *postgres.Place {
	t.Helper()
	if o.URL == "" {
		o.URL = url
	}
	place, err := postgres.NewFor(timeToLive, o)
	if err != nil {
		t.Fatal(err)
	}
	return place
}

// mustLead returns the journal of a new replica once it is the leader.
func mustLead(t testing.TB, dsn string) lease.Journal {
	t.Helper()
	return mustLeadPlace(t, newPlace(t, longLease, postgres.Options{DSN: dsn}))
}

func mustLeadPlace(t testing.TB, place *postgres.Place) lease.Journal {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), electionTimeout)
	defer cancel()
	j, err := place.Lead(ctx)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = j.Close() }) // tests that check the error close it themselves
	return j
}

func put(key, value string) lease.Change {
	return lease.Change{Kind: 1, Key: key, Value: []byte(value)}
}

func deletion(key string) lease.Change { return lease.Change{Kind: 1, Key: key} }

func mustCommit(t testing.TB, j lease.Journal, changes ...lease.Change) {
	t.Helper()
	if err := j.Commit(t.Context(), changes); err != nil {
		t.Fatal(err)
	}
}

// stored returns the values in j, by kind and key.
func stored(t testing.TB, j lease.Journal) map[string]string {
	t.Helper()
	got := map[string]string{}
	err := j.Load(t.Context(), func(c lease.Change) error {
		id := fmt.Sprintf("%d %s", c.Kind, c.Key)
		if before, twice := got[id]; twice {
			return fmt.Errorf("%s is there twice, once with %q", id, before)
		}
		got[id] = string(c.Value)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// adminConn returns a database session that belongs to no Place.
func adminConn(t testing.TB, dsn string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), dsn)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.Background()) }) // best effort
	return conn
}

func execute(t testing.TB, conn *pgx.Conn, statement string, arguments ...any) {
	t.Helper()
	if _, err := conn.Exec(t.Context(), statement, arguments...); err != nil {
		t.Fatalf("%s: %v", statement, err)
	}
}
