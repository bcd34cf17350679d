package postgres_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clocktesting "k8s.io/utils/clock/testing"

	"example.com/fairlead/api/lease"
	"example.com/fairlead/api/lease/postgres"
	"example.com/fairlead/deploy/local/postgres/postgrestest"
	"example.com/fairlead/internal/pkg/eventually"
)

// elected is what Lead gave.
type elected struct {
	place *postgres.Place
	j     lease.Journal
	err   error
}

// candidates lets new replicas wait for the lead until ctx ends.
func candidates(ctx context.Context, t *testing.T, timeToLive time.Duration, dsn string, count int) <-chan elected {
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

// next is the candidate that leads next.
func next(t *testing.T, results <-chan elected) elected {
	t.Helper()
	began := time.Now()
	select {
	case e := <-results:
		if e.err != nil {
			t.Fatal(e.err)
		}
		t.Logf("another one leads after %s", time.Since(began).Round(time.Millisecond))
		t.Cleanup(func() { _ = e.j.Close() }) // tests that care close it themselves
		return e
	case <-time.After(patience):
		t.Fatalf("nobody leads after %s", patience)
		return elected{}
	}
}

func TestOneOfManyLeadsOnAnEmptyDatabase(t *testing.T) {
	t.Parallel()
	for range 3 {
		dsn := postgrestest.Database(t)
		ctx, cancel := context.WithCancel(t.Context())
		const count = 6
		clock, results := clocktesting.NewFakeClock(time.Now()), make(chan elected, count)
		for range count {
			place := newPlace(t, steady, postgres.Options{DSN: dsn, Clock: clock})
			go func() {
				j, err := place.Lead(ctx)
				results <- elected{place, j, err}
			}()
		}
		first := next(t, results)
		for range 2 {
			clock.Step(time.Second)
			eventually.Until(t, "every replica has polled the leader row", func() bool {
				keep(t, first.j, put("a", "0"))
				return clock.Waiters() == count
			})
		}
		cancel()
		for range count - 1 {
			if other := <-results; !errors.Is(other.err, context.Canceled) {
				t.Errorf("another one also leads, or failed: %v", other.err)
			}
		}
		keep(t, first.j, put("a", "1"))
	}
}

func TestReplicasTakeTurnsAndLoseNothing(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	want := map[string]string{}
	results := candidates(t.Context(), t, steady, dsn, 3)
	for _, name := range []string{"a", "b", "c"} {
		e := next(t, results)
		if diff := cmp.Diff(want, kept(t, e.j)); diff != "" {
			t.Errorf("leader %s found (-want +got):\n%s", name, diff)
		}
		keep(t, e.j, put(name, "1"))
		want["1 "+name] = "1"
		if err := e.j.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestGracefulLeaderKeepsNobodyWaiting(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	if err := leading(t, dsn).Close(); err != nil {
		t.Fatal(err)
	}
	var free bool
	err := administrator(t, dsn).QueryRow(t.Context(), "SELECT expires_at = 'epoch' FROM fairlead_leases.leader").Scan(&free)
	if err != nil || !free {
		t.Errorf("others wait for its time to be over, %v", err)
	}
}

func TestCandidateKnowsTheLeader(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	place := newPlace(t, steady, postgres.Options{DSN: dsn, URL: "http://first.test"})
	first := leadingAt(t, place)
	if got := place.Leader(); got != "" {
		t.Errorf("the leader knows another one, %s", got)
	}
	clock := clocktesting.NewFakeClock(time.Now())
	waiting, gone := newPlace(t, steady, postgres.Options{DSN: dsn}), newPlace(t, steady, postgres.Options{DSN: dsn, Clock: clock})
	if got := waiting.Leader(); got != "" {
		t.Errorf("who never looked knows %s", got)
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
	clock.Step(steady)
	if got := gone.Leader(); got != "" {
		t.Errorf("who looks no more still knows %s", got)
	}
	if got := waiting.Leader(); got != "http://first.test" {
		t.Errorf("who still looks knows %q", got)
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	next(t, results)
	if got := waiting.Leader(); got != "" {
		t.Errorf("the new leader knows another one, %s", got)
	}
}

func TestRestartedReplicaIsNotItsOwnLeader(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	leading(t, dsn) // as before the restart
	looked := make(chan struct{}, 1)
	jitter := func() float64 {
		select {
		case looked <- struct{}{}:
		default:
		}
		return 0
	}
	restarted := newPlace(t, steady, postgres.Options{DSN: dsn, Jitter: jitter})
	ctx, cancel := context.WithCancel(t.Context())
	var lead sync.WaitGroup
	lead.Go(func() { _, _ = restarted.Lead(ctx) })
	<-looked
	if got := restarted.Leader(); got != "" {
		t.Errorf("it knows %s", got)
	}
	cancel()
	lead.Wait()
}

func TestSamePlaceLeadsAgain(t *testing.T) {
	t.Parallel()
	place := newPlace(t, steady, postgres.Options{DSN: postgrestest.Database(t)})
	first := leadingAt(t, place)
	keep(t, first, put("a", "1"))
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	second := leadingAt(t, place)
	if diff := cmp.Diff(map[string]string{"1 a": "1"}, kept(t, second)); diff != "" {
		t.Errorf("kept (-want +got):\n%s", diff)
	}
}

func TestDeletedLeadersRowIsPutBack(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	admin := administrator(t, dsn)
	epoch := func() (n int64) {
		t.Helper()
		if err := admin.QueryRow(t.Context(), "SELECT epoch FROM fairlead_leases.leader").Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	first := leadingAt(t, newPlace(t, brief, postgres.Options{DSN: dsn}))
	keep(t, first, put("a", "1"))
	before := epoch()
	execute(t, admin, "DELETE FROM fairlead_leases.leader")
	for _, who := range []string{"a leader", "a restart"} {
		second := next(t, candidates(t.Context(), t, brief, dsn, 1)).j
		if err := first.Held(); err == nil {
			t.Error("there are two leaders")
		}
		if err := first.Commit(t.Context(), []lease.Change{put("a", "2")}); !errors.Is(err, postgres.ErrDeposed) && !errors.Is(err, postgres.ErrClosed) {
			t.Errorf("the former leader keeps: %v", err)
		}
		keep(t, second, put("b", "1"))
		if diff := cmp.Diff(map[string]string{"1 a": "1", "1 b": "1"}, kept(t, second)); diff != "" {
			t.Errorf("kept after %s (-want +got):\n%s", who, diff)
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

func TestTwoSchemasAreTwoPlaces(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	keep(t, leading(t, dsn), put("a", "1"))
	other, err := postgres.NewIn(`An "odd" one`, postgres.Options{DSN: dsn, URL: url})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(map[string]string{}, kept(t, leadingAt(t, other))); diff != "" {
		t.Errorf("the other schema has (-want +got):\n%s", diff)
	}
}

func TestRoleNeedsNoRightToMakeWhatIsThere(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	first := leading(t, dsn)
	keep(t, first, put("a", "1"))
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	admin := administrator(t, dsn)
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
	keep(t, leading(t, limited), gone("a"), put("b", "1"))
}
