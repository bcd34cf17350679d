package leader_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/leasetest"
)

func withBanLimit(c *lease.Candidate) { c.Bans = lease.BanLimit{Count: 1, Window: time.Hour} }

func TestNoticesAreDelivered(t *testing.T) {
	w := newFixture(t)
	w.Put(candidate("a", withBanLimit))
	w.Synced()
	leasetest.Run(t, w.Elector)

	l := acquire(t, w.Elector, lease.Request{})
	if err := mustEngine(t, w.Elector).Report(t.Context(), l.ID, anyClient, lease.Report{Result: lease.ResultBanned}); err != nil {
		t.Fatal(err)
	}
	w.notices.await(t, "crawl/a banned=true")
	w.Put(candidate("a", withBanLimit, draining))

	if err := mustEngine(t, w.Elector).Release(t.Context(), l.ID, anyClient); err != nil {
		t.Fatal(err)
	}
	w.notices.await(t, "crawl/a banned=true", "crawl/a banned=false")
}

// Virtual time keeps a retry from running while the test removes a proxy.
func TestFailedNoticesAreRetried(t *testing.T) { synctest.Test(t, failedNoticesAreRetried) }

func failedNoticesAreRetried(t *testing.T) {
	w := newFixture(t)
	w.notices.failWith(errors.New("Temporal is away"))
	w.Put(candidate("a", withBanLimit))
	w.Put(candidate("deleted", withBanLimit))
	w.Synced()
	leasetest.Run(t, w.Elector)
	for range 2 {
		l := acquire(t, w.Elector, lease.Request{})
		if err := mustEngine(t, w.Elector).Report(t.Context(), l.ID, anyClient, lease.Report{Result: lease.ResultBanned}); err != nil {
			t.Fatal(err)
		}
	}
	eventually.Until(t, "the failure is logged", func() bool { return strings.Contains(w.log.String(), "Temporal is away") })
	tried := w.notices.tried()
	eventually.Until(t, "they are tried again", func() bool { return w.notices.tried() >= tried+2 })
	if n := strings.Count(w.log.String(), "Temporal is away"); n != 1 {
		t.Errorf("the same failure is logged %d times:\n%s", n, w.log)
	}
	synctest.Wait()
	w.Remove("uid-deleted")
	w.notices.failWith(nil)
	w.notices.await(t, "crawl/a banned=true")
}
