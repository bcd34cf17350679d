//go:build verify

package postgres_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	local "example.com/fairlead/deploy/local/postgres"
	"example.com/fairlead/deploy/local/postgres/postgrestest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
)

// recordSize is about the size of a lease record.
const recordSize = 300

func record(n int) lease.Change {
	return put(fmt.Sprintf("lease/%08d", n), strings.Repeat("v", recordSize))
}

// fill commits count records in batches.
func fill(t testing.TB, j lease.Journal, count int) {
	t.Helper()
	const group = 1000
	for first := 0; first < count; first += group {
		var changes []lease.Change
		for n := first; n < first+group; n++ {
			changes = append(changes, record(n))
		}
		mustCommit(t, j, changes...)
	}
}

func TestCommitsDoNotScanALargeTable(t *testing.T) {
	dsn := postgrestest.Database(t)
	admin := adminConn(t, dsn)
	j := mustLead(t, dsn)
	// Statistics and query plans from the small table must not cause scans later.
	mustCommit(t, j, put("first", ""))
	execute(t, admin, "ANALYZE fairlead_leases.state")
	for range 10 {
		mustCommit(t, j, put("first", ""), deletion("first"))
	}
	const count = 100_000
	fill(t, j, count)
	began, loaded := time.Now(), 0
	err := j.Load(t.Context(), func(lease.Change) error { loaded++; return nil })
	took := time.Since(began)
	t.Logf("%d records of %d bytes were loaded in %s", loaded, recordSize, took.Round(time.Millisecond))
	if err != nil || loaded != count {
		t.Errorf("want %d: %v", count, err)
	}

	began = time.Now()
	const commits = 100
	for n := range commits {
		mustCommit(t, j, record(n), deletion(record(n+commits).Key))
	}
	t.Logf("a commit of two changes among them takes %s", time.Since(began)/commits)
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	// The load reads each record once, and a commit reads only the records that it changes.
	if read := rowsRead(t, admin); read < count || read > count+count/10 {
		t.Errorf("%d rows were read to load %d and change %d", read, count, 2*commits)
	}
}

// rowsRead returns the rows and index entries read from the state table. It waits for the leaders' sessions to
// end, because only then are their statistics flushed.
func rowsRead(t *testing.T, admin *pgx.Conn) (n int) {
	t.Helper()
	eventually.Until(t, "no leader has a session", func() bool {
		var sessions int
		err := admin.QueryRow(t.Context(), "SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'fairlead-lease/%' AND datname = current_database()").Scan(&sessions)
		return err == nil && sessions == 0
	})
	err := admin.QueryRow(t.Context(), `
		SELECT t.seq_tup_read + sum(i.idx_tup_read)::bigint FROM pg_stat_user_tables t JOIN pg_stat_user_indexes i USING (relid)
		WHERE t.relname = 'state' GROUP BY t.seq_tup_read`).Scan(&n)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func BenchmarkCommit(b *testing.B) {
	server := postgrestest.Start(b, local.Options{Fsync: true})
	j := mustLead(b, server.DSN("postgres"))
	fill(b, j, 100_000)
	for _, size := range []int{1, 16, 64} {
		b.Run(fmt.Sprintf("changes=%d", size), func(b *testing.B) {
			n := 0
			for b.Loop() {
				changes := make([]lease.Change, 0, size)
				for range size {
					n++
					changes = append(changes, record(n*7919%100_000))
				}
				mustCommit(b, j, changes...)
			}
		})
	}
}
