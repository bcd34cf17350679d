//go:build verify

package postgres_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clocktesting "k8s.io/utils/clock/testing"

	"example.com/fairlead/deploy/local/postgres/postgrestest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/postgres"
)

// elected is the result of Lead.
type elected struct {
	place *postgres.Place
	j     lease.Journal
	err   error
}

// startCandidates starts count replicas that compete for leadership until ctx is done.
func startCandidates(ctx context.Context, t *testing.T, timeToLive time.Duration, dsn string, count int) <-chan elected {
	t.Helper()
	results := make(chan elected, count)
	for range count {
		place := newPlace(t, timeToLive, postgres.Options{DSN: dsn})
		go func() {
			j, err := place.Lead(ctx)
			results <- elected{place, j, err}
		}()
	}
	return results
}

// nextLeader waits for the next candidate to become the leader.
func nextLeader(t *testing.T, results <-chan elected) elected {
	t.Helper()
	began := time.Now()
	select {
	case e := <-results:
		if e.err != nil {
			t.Fatal(e.err)
		}
		t.Logf("another one leads after %s", time.Since(began).Round(time.Millisecond))
		t.Cleanup(func() { _ = e.j.Close() }) // tests that check the error close it themselves
		return e
	case <-time.After(electionTimeout):
		t.Fatalf("no leader after %s", electionTimeout)
		return elected{}
	}
}

func TestEmptyDatabaseElectsOneLeader(t *testing.T) {
	t.Parallel()
	for range 3 {
		dsn := postgrestest.Database(t)
		ctx, cancel := context.WithCancel(t.Context())
		const count = 6
		clock, results := clocktesting.NewFakeClock(time.Now()), make(chan elected, count)
		for range count {
			place := newPlace(t, longLease, postgres.Options{DSN: dsn, Clock: clock})
			go func() {
				j, err := place.Lead(ctx)
				results <- elected{place, j, err}
			}()
		}
		first := nextLeader(t, results)
		for range 2 {
			clock.Step(time.Second)
			eventually.Until(t, "every replica has polled the leader row", func() bool {
				mustCommit(t, first.j, put("a", "0"))
				return clock.Waiters() == count
			})
		}
		cancel()
		for range count - 1 {
			if other := <-results; !errors.Is(other.err, context.Canceled) {
				t.Errorf("another one also leads, or failed: %v", other.err)
			}
		}
		mustCommit(t, first.j, put("a", "1"))
	}
}

func TestReplicasTakeTurnsAndLoseNothing(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	want := map[string]string{}
	results := startCandidates(t.Context(), t, longLease, dsn, 3)
	for _, name := range []string{"a", "b", "c"} {
		e := nextLeader(t, results)
		if diff := cmp.Diff(want, stored(t, e.j)); diff != "" {
			t.Errorf("leader %s found (-want +got):\n%s", name, diff)
		}
		mustCommit(t, e.j, put(name, "1"))
		want["1 "+name] = "1"
		if err := e.j.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestCloseReleasesTheLeaderLease(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	if err := mustLead(t, dsn).Close(); err != nil {
		t.Fatal(err)
	}
	var free bool
	err := adminConn(t, dsn).QueryRow(t.Context(), "SELECT expires_at = 'epoch' FROM fairlead_leases.leader").Scan(&free)
	if err != nil || !free {
		t.Errorf("the leader lease was not released, %v", err)
	}
}

func TestCandidateKnowsTheLeader(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	place := newPlace(t, longLease, postgres.Options{DSN: dsn, URL: "http://first.test"})
	first := mustLeadPlace(t, place)
	if got := place.Leader(); got != "" {
		t.Errorf("the leader knows another one, %s", got)
	}
	clock := clocktesting.NewFakeClock(time.Now())
	waiting, gone := newPlace(t, longLease, postgres.Options{DSN: dsn}), newPlace(t, longLease, postgres.Options{DSN: dsn, Clock: clock})
	if got := waiting.Leader(); got != "" {
		t.Errorf("a replica that never polled reports leader %s", got)
	}
	results := make(chan elected, 1)
	go func() {
		j, err := waiting.Lead(t.Context())
		results <- elected{waiting, j, err}
	}()
	ctx, cancel := context.WithCancel(t.Context())
	var lead sync.WaitGroup
	lead.Go(func() { _, _ = gone.Lead(ctx) })
	for _, place := range []*postgres.Place{waiting, gone} {
		eventually.Until(t, "a candidate knows the leader", func() bool { return place.Leader() == "http://first.test" })
	}
	cancel()
	lead.Wait()
	clock.Step(longLease)
	if got := gone.Leader(); got != "" {
		t.Errorf("a replica that stopped polling reports leader %s", got)
	}
	if got := waiting.Leader(); got != "http://first.test" {
		t.Errorf("a polling replica reports leader %q", got)
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	nextLeader(t, results)
	if got := waiting.Leader(); got != "" {
		t.Errorf("the new leader knows another one, %s", got)
	}
}

func TestRestartedReplicaIsNotItsOwnLeader(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	mustLead(t, dsn) // the process before the restart, which has the same URL
	polled := make(chan struct{}, 1)
	jitter := func() float64 {
		select {
		case polled <- struct{}{}:
		default:
		}
		return 0
	}
	restarted := newPlace(t, longLease, postgres.Options{DSN: dsn, Jitter: jitter})
	ctx, cancel := context.WithCancel(t.Context())
	var lead sync.WaitGroup
	lead.Go(func() { _, _ = restarted.Lead(ctx) })
	<-polled
	if got := restarted.Leader(); got != "" {
		t.Errorf("it knows %s", got)
	}
	cancel()
	lead.Wait()
}

func TestSamePlaceLeadsAgain(t *testing.T) {
	t.Parallel()
	place := newPlace(t, longLease, postgres.Options{DSN: postgrestest.Database(t)})
	first := mustLeadPlace(t, place)
	mustCommit(t, first, put("a", "1"))
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	second := mustLeadPlace(t, place)
	if diff := cmp.Diff(map[string]string{"1 a": "1"}, stored(t, second)); diff != "" {
		t.Errorf("stored (-want +got):\n%s", diff)
	}
}

func TestDeletedRowIsRecreated(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	admin := adminConn(t, dsn)
	epoch := func() (n int64) {
		t.Helper()
		if err := admin.QueryRow(t.Context(), "SELECT epoch FROM fairlead_leases.leader").Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	first := mustLeadPlace(t, newPlace(t, shortLease, postgres.Options{DSN: dsn}))
	mustCommit(t, first, put("a", "1"))
	before := epoch()
	execute(t, admin, "DELETE FROM fairlead_leases.leader")
	for _, who := range []string{"a leader", "a restart"} {
		second := nextLeader(t, startCandidates(t.Context(), t, shortLease, dsn, 1)).j
		if err := first.Held(); err == nil {
			t.Error("there are two leaders")
		}
		if err := first.Commit(t.Context(), []lease.Change{put("a", "2")}); !errors.Is(err, postgres.ErrDeposed) && !errors.Is(err, postgres.ErrClosed) {
			t.Errorf("the former leader's commit returned %v", err)
		}
		mustCommit(t, second, put("b", "1"))
		if diff := cmp.Diff(map[string]string{"1 a": "1", "1 b": "1"}, stored(t, second)); diff != "" {
			t.Errorf("stored after %s (-want +got):\n%s", who, diff)
		}
		after := epoch()
		if after <= before {
			t.Errorf("after %s the epoch is %d, not above %d", who, after, before)
		}
		first, before = second, after
		if err := second.Close(); err != nil {
			t.Fatal(err)
		}
		execute(t, admin, "DELETE FROM fairlead_leases.leader")
	}
}

func TestSchemasAreIndependent(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	mustCommit(t, mustLead(t, dsn), put("a", "1"))
	other, err := postgres.NewIn(`An "odd" one`, postgres.Options{DSN: dsn, URL: url})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(map[string]string{}, stored(t, mustLeadPlace(t, other))); diff != "" {
		t.Errorf("the other schema has (-want +got):\n%s", diff)
	}
}

func TestExistingTablesNeedNoCreateGrant(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	first := mustLead(t, dsn)
	mustCommit(t, first, put("a", "1"))
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	admin := adminConn(t, dsn)
	execute(t, admin, "CREATE ROLE limited LOGIN PASSWORD 'limited'")
	t.Cleanup(func() {
		for _, statement := range []string{"DROP OWNED BY limited", "DROP ROLE limited"} {
			if _, err := admin.Exec(context.Background(), statement); err != nil {
				t.Error(err)
			}
		}
	})
	execute(t, admin, "GRANT USAGE ON SCHEMA fairlead_leases TO limited")
	execute(t, admin, "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA fairlead_leases TO limited")
	config := admin.Config()
	limited := "host=" + config.Host + " port=" + itoa(config.Port) + " dbname=" + config.Database + " user=limited password=limited sslmode=disable"
	mustCommit(t, mustLead(t, limited), deletion("a"), put("b", "1"))
}
