//go:build verify

package postgres_test

import (
	"bufio"
	"context"
	"errors"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"
	clocktesting "k8s.io/utils/clock/testing"

	local "example.com/fairlead/deploy/local/postgres"
	"example.com/fairlead/deploy/local/postgres/postgrestest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/postgres"
)

func itoa(port uint16) string { return strconv.Itoa(int(port)) }

// replica is a child process that becomes the leader and commits continuously.
type replica struct {
	cmd *exec.Cmd
	out *bufio.Scanner
	// last is the latest acknowledged commit, and failure is the replica's error. Both reflect the output read
	// so far.
	last    int
	failure string
}

func startReplica(t *testing.T, dsn string) *replica {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), envLead+"="+dsn)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited
		_ = cmd.Wait()
	})
	return &replica{cmd: cmd, out: bufio.NewScanner(out)}
}

// read processes the replica's next line of output. It returns false at the end.
func (r *replica) read() bool {
	if !r.out.Scan() {
		return false
	}
	if text, found := strings.CutPrefix(r.out.Text(), "kept "); found {
		r.last, _ = strconv.Atoi(text)
	} else {
		r.failure = r.out.Text()
	}
	return true
}

// waitCommits waits until n more commits are acknowledged.
func (r *replica) waitCommits(t *testing.T, n int) {
	t.Helper()
	for range n {
		if !r.read() || r.failure != "" {
			t.Fatalf("the replica ended: %s", r.failure)
		}
	}
}

// drain reads the output until the replica exits.
func (r *replica) drain() (last int, failure string) {
	for r.read() {
	}
	return r.last, r.failure
}

func (r *replica) signal(t *testing.T, s syscall.Signal) {
	t.Helper()
	if err := r.cmd.Process.Signal(s); err != nil {
		t.Fatal(err)
	}
}

// checkStored fails the test unless got has every commit up to last, and at most one more that was in flight.
func checkStored(t *testing.T, got map[string]string, last int) {
	t.Helper()
	n, err := strconv.Atoi(got["1 n"])
	if err != nil || n < last || n > last+1 {
		t.Errorf("%d was acknowledged last, but %q is stored", last, got["1 n"])
	}
	for i := range n {
		if got["1 n/"+strconv.Itoa(i)] != "kept" {
			t.Errorf("commit %d is missing", i)
		}
	}
	if len(got) != n+2 {
		t.Errorf("%d records are stored after %d commits", len(got), n+1)
	}
}

func TestKilledLeaderIsReplaced(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	r := startReplica(t, dsn)
	r.waitCommits(t, 100)
	results := startCandidates(t.Context(), t, longLease, dsn, 2)
	r.waitCommits(t, 100)
	r.signal(t, syscall.SIGKILL)
	e := nextLeader(t, results)
	last, _ := r.drain()
	checkStored(t, stored(t, e.j), last)
}

func TestPausedLeaderIsReplacedAndCannotCommit(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	for range 3 {
		r := startReplica(t, dsn)
		r.waitCommits(t, 100)
		results := startCandidates(t.Context(), t, longLease, dsn, 2)
		r.waitCommits(t, 100)
		r.signal(t, syscall.SIGSTOP)
		e := nextLeader(t, results)
		before := stored(t, e.j)
		r.signal(t, syscall.SIGCONT)
		last, failure := r.drain()
		if !strings.Contains(failure, postgres.ErrDeposed.Error()) && !strings.Contains(failure, "timeout") {
			t.Errorf("the old leader said %q", failure)
		}
		checkStored(t, before, last)
		if diff := cmp.Diff(before, stored(t, e.j)); diff != "" {
			t.Errorf("the old leader changed the stored state (-before +after):\n%s", diff)
		}
		if err := e.j.Close(); err != nil {
			t.Fatal(err)
		}
		follower := nextLeader(t, results)
		for key := range before {
			mustCommit(t, follower.j, deletion(strings.TrimPrefix(key, "1 ")))
		}
		if err := follower.j.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestLeaderWithoutItsSessionCannotCommit(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	j := mustLead(t, dsn)
	mustCommit(t, j, put("a", "1"))
	terminateSessions(t, dsn)
	if err := j.Commit(t.Context(), []lease.Change{put("b", "1")}); err == nil {
		t.Error("a commit succeeded without a session")
	}
	if err := j.Held(); err == nil {
		t.Error("it is still held")
	}
	if err := j.Close(); err != nil {
		t.Error(err)
	}
	next := mustLead(t, dsn)
	if diff := cmp.Diff(map[string]string{"1 a": "1"}, stored(t, next)); diff != "" {
		t.Errorf("stored (-want +got):\n%s", diff)
	}
}

func TestIdleLeaderNoticesThatItsSessionEnded(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	clock := clocktesting.NewFakeClock(time.Now())
	j := idleLeader(t, dsn, clock)
	terminateSessions(t, dsn)
	clock.Step(longLease / 2) // less than the leader lease
	eventually.Until(t, "it notices", func() bool { return j.Held() != nil })
}

func TestDeposedLeaderCannotCommit(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	j := mustLead(t, dsn)
	mustCommit(t, j, put("a", "1"))
	admin := adminConn(t, dsn)
	for name, steal := range map[string]string{
		"another epoch":    "UPDATE fairlead_leases.leader SET epoch = epoch + 1",
		"another holder":   "UPDATE fairlead_leases.leader SET holder = 'another'",
		"an expired lease": "UPDATE fairlead_leases.leader SET expires_at = clock_timestamp() - interval '1 ms'",
	} {
		t.Run(name, func(t *testing.T) {
			if err := j.Close(); err != nil {
				t.Fatal(err)
			}
			j = mustLead(t, dsn)
			execute(t, admin, steal)
			if err := j.Commit(t.Context(), []lease.Change{put("a", "2"), deletion("a"), put("b", "1")}); !errors.Is(err, postgres.ErrDeposed) {
				t.Errorf("commit gave %v", err)
			}
			if err := j.Held(); !errors.Is(err, postgres.ErrDeposed) {
				t.Errorf("held gave %v", err)
			}
			execute(t, admin, "UPDATE fairlead_leases.leader SET expires_at = 'epoch'")
			if diff := cmp.Diff(map[string]string{"1 a": "1"}, stored(t, mustLead(t, dsn))); diff != "" {
				t.Errorf("stored (-want +got):\n%s", diff)
			}
		})
	}
}

func TestIdleTransactionIsTerminated(t *testing.T) {
	t.Parallel()
	conn := frozenSession(t, postgrestest.Database(t))
	execute(t, conn, "BEGIN")
	execute(t, conn, writeRow)
	eventually.Until(t, "the server ends the session", func() bool {
		_ = conn.PgConn().Conn().SetReadDeadline(time.Now().Add(100 * time.Millisecond))
		_, err := conn.PgConn().Frontend().Receive()
		return err == nil
	})
}

func TestPartialStatementDoesNotBlockTheElection(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	holdStatement(t, frozenSession(t, dsn))
	e := nextLeader(t, startCandidates(t.Context(), t, shortLease, dsn, 2))
	if diff := cmp.Diff(map[string]string{"1 a": "1"}, stored(t, e.j)); diff != "" {
		t.Errorf("stored (-want +got):\n%s", diff)
	}
}

// frozenSession returns a database session that looks like the session of a frozen leader.
func frozenSession(t *testing.T, dsn string) *pgx.Conn {
	t.Helper()
	place := newPlace(t, shortLease, postgres.Options{DSN: dsn})
	mustCommit(t, mustLeadPlace(t, place), put("a", "1"))
	terminateSessions(t, dsn)
	conn, err := postgres.Connect(place, t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.Background()) }) // the server has already terminated it
	return conn
}

func terminateSessions(t *testing.T, dsn string) {
	t.Helper()
	execute(t, adminConn(t, dsn), "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'fairlead-lease/%' AND datname = current_database()")
}

const writeRow = "UPDATE fairlead_leases.leader SET expires_at = clock_timestamp() + interval '1 hour'"

// holdStatement sends a statement without the final Sync message that would commit it.
func holdStatement(t *testing.T, conn *pgx.Conn) {
	t.Helper()
	front := conn.PgConn().Frontend()
	front.SendParse(&pgproto3.Parse{Query: writeRow})
	front.SendBind(&pgproto3.Bind{})
	front.SendExecute(&pgproto3.Execute{})
	front.Send(&pgproto3.Flush{})
	if err := front.Flush(); err != nil {
		t.Fatal(err)
	}
	for {
		message, err := front.Receive()
		if err != nil {
			t.Fatal(err)
		}
		if _, done := message.(*pgproto3.CommandComplete); done {
			return
		}
	}
}

func TestElectionSurvivesClockSetBack(t *testing.T) {
	t.Parallel()
	dsn := postgrestest.Database(t)
	if err := mustLead(t, dsn).Close(); err != nil {
		t.Fatal(err)
	}
	// A leader that was killed just before the database's clock was set back would leave this row.
	execute(t, adminConn(t, dsn), "UPDATE fairlead_leases.leader SET holder = 'killed', expires_at = clock_timestamp() + interval '1 hour'")
	clock := clocktesting.NewFakeClock(time.Now())
	place, results := newPlace(t, longLease, postgres.Options{DSN: dsn, Clock: clock}), make(chan elected, 1)
	go func() {
		j, err := place.Lead(t.Context())
		results <- elected{place, j, err}
	}()
	eventually.Until(t, "it leads", func() bool {
		if clock.HasWaiters() {
			clock.Step(time.Second)
		}
		return len(results) > 0
	})
	mustCommit(t, nextLeader(t, results).j, put("a", "1"))
}

func TestCommitsSurviveAServerCrash(t *testing.T) {
	t.Parallel()
	server := postgrestest.Start(t, local.Options{})
	dsn := server.DSN("postgres")
	r := startReplica(t, dsn)
	r.waitCommits(t, 200)
	server.Kill(t)
	last, failure := r.drain()
	if failure == "" {
		t.Error("the leader did not say that it failed")
	}
	if j, err := newPlace(t, longLease, postgres.Options{DSN: dsn}).Lead(t.Context()); err == nil {
		t.Errorf("%v leads without a server", j)
	}
	server.Start(t)
	checkStored(t, stored(t, mustLead(t, dsn)), last)
}
