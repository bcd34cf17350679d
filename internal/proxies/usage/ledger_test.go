package usage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/lease/bolt"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// store is a Ledger in a lease file.
type store struct {
	*Ledger
	t       *testing.T
	path    string
	journal lease.Journal
	prices  map[string]Price
}

func newStore(t *testing.T) *store {
	s := &store{t: t, path: filepath.Join(t.TempDir(), "leases.db")}
	s.restart(noon)
	t.Cleanup(func() { s.check(s.journal.Close()) })
	return s
}

func (s *store) restart(now time.Time) {
	if s.journal != nil {
		s.check(s.journal.Close())
	}
	var err error
	s.journal, err = bolt.New(s.path, slog.New(slog.DiscardHandler)).Lead(s.t.Context())
	s.check(err)
	// Released versions refuse a journal with records that they do not know.
	s.check(s.journal.Load(s.t.Context(), func(c lease.Change) error { return fmt.Errorf("the lease engine would load %q", c.Key) }))
	s.Ledger, err = Open(s.t.Context(), s.journal, now)
	s.check(err)
}

func (s *store) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *store) query(q client.UsageQuery, now time.Time) client.Usage {
	s.t.Helper()
	u, err := s.Query(q, func(Key) bool { return true }, s.prices, now)
	s.check(err)
	return u
}

// want compares the rows of a query, each as "day pool client site bytes compared-bytes instance-seconds".
func (s *store) want(q client.UsageQuery, now time.Time, want ...string) {
	s.t.Helper()
	var got []string
	for _, r := range s.query(q, now).Rows {
		got = append(got, fmt.Sprintf("%s|%s|%s|%s %d %d %d", r.Day, r.Pool, r.Client, r.Site, r.Bytes(), r.Compared.Bytes(), r.InstanceSeconds))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Errorf("%+v (-want +got):\n%s", q, diff)
	}
}

func entry(pool, name, site string, bytes int64) Entry {
	return Entry{Key{pool, name, site}, client.UsageCounts{Requests: 1, BytesReceived: bytes}}
}

func TestTotalsSurviveARestartAndCompare(t *testing.T) {
	s := newStore(t)
	midnight := noon.Truncate(24 * time.Hour)
	s.check(s.Add(t.Context(), "1", []Entry{entry("a/vendor", "news", "n.test", 900), entry("a/vendor", "prices", "p.test", 100), entry("b/own", "old", "o.test", 7)}, midnight.Add(-time.Second)))
	s.restart(noon)
	for range 2 {
		// The time zone of the API does not move the day.
		s.check(s.Add(t.Context(), "2", []Entry{entry("a/vendor", "news", "n.test", 910), entry("a/vendor", "prices", "p.test", 800)}, midnight.In(time.FixedZone("", -8*3600))))
	}
	s.restart(noon)
	s.want(client.UsageQuery{Compare: "previous"}, noon, "|a/vendor|prices|p.test 800 100 0", "|a/vendor|news|n.test 910 900 0", "|b/own|old|o.test 0 7 0")
	s.want(client.UsageQuery{Period: "7d", Pool: "vendor", By: []string{"day"}}, noon, "2026-02-28||| 1000 0 0", "2026-03-01||| 1710 0 0")
	s.want(client.UsageQuery{Period: "last-month", Pool: "a/vendor", Client: "news", Site: "n.test", By: []string{"client"}}, noon, "||news| 900 0 0")

	for _, days := range []int{89, 90} {
		s.check(s.Expire(t.Context(), noon.AddDate(0, 0, days)))
		s.restart(noon)
		if got, want := s.query(client.UsageQuery{Period: "yesterday"}, noon).Matches > 0, days == 89; got != want {
			t.Errorf("after %d more days, yesterday is stored: %t, want %t", days, got, want)
		}
	}
	s.want(client.UsageQuery{By: []string{"pool"}}, noon, "|a/vendor|| 1710 0 0")
}

func TestBroadCrawlIsBoundedAndExact(t *testing.T) {
	s := newStore(t)
	// The day starts with sites that fill the table. late.test then grows by less than any of them in each batch.
	for batch := range 40 {
		entries := []Entry{entry("a/vendor", "late", "late.test", 90)}
		for i := range maxSites {
			size := int64(1)
			if batch == 0 {
				size = 1000
			}
			entries = append(entries, entry("a/vendor", "broad", fmt.Sprintf("h%d-%d.test", batch, i), size))
		}
		s.check(s.Add(t.Context(), fmt.Sprint(batch), entries, noon))
	}
	s.restart(noon)
	if rows := s.query(client.UsageQuery{}, noon).Matches; rows > maxSites+2 {
		t.Errorf("%d rows are stored, want at most %d", rows, maxSites+2)
	}
	s.want(client.UsageQuery{By: []string{"client"}}, noon, "||broad| 2078000 0 0", "||late| 3600 0 0")
	if got := s.query(client.UsageQuery{Site: "late.test"}, noon).Total.Bytes(); got < 3600-2081600/keptSites {
		t.Errorf("late.test has %d of its 3600 bytes", got)
	}
	if got := s.Bytes("a/vendor", "", noon, noon.AddDate(0, 0, 1)); got != 2081600 {
		t.Errorf("the pool has %d bytes, want 2081600", got)
	}
}

func TestInstanceTimeSpansMidnightAndDowntime(t *testing.T) {
	s := newStore(t)
	s.check(s.CountInstances(t.Context(), []Instance{{Pool: "a/own", Since: noon.Add(-time.Hour)}}, noon.Add(time.Hour)))
	next := noon.Add(14 * time.Hour)
	s.restart(next)
	for range 2 {
		s.check(s.CountInstances(t.Context(), []Instance{{Pool: "a/own", Since: noon.Add(-time.Hour)}, {Pool: "a/own", Since: next.Add(-time.Minute)}}, next))
	}
	s.want(client.UsageQuery{Period: "2d", By: []string{"day"}}, next, "2026-03-01||| 0 0 43200", "2026-03-02||| 0 0 7260")
}

func TestImportNeitherLowersNorDoubles(t *testing.T) {
	from, to := newStore(t), newStore(t)
	from.check(from.Add(t.Context(), "1", []Entry{entry("a/p", "x", "s.test", 50), entry("a/p", "y", "s.test", 5)}, noon))
	to.check(to.Add(t.Context(), "1", []Entry{entry("a/p", "x", client.OtherSites, 40), entry("a/p", "y", "t.test", 9)}, noon))
	rows := append(from.query(client.UsageQuery{By: groupings}, noon).Rows, client.UsageRow{Day: "2020-01-01", Pool: "a/p", UsageCounts: client.UsageCounts{Requests: 1}})
	for range 2 {
		to.check(errors.Join(CheckRows(rows, noon), to.Import(t.Context(), rows, noon)))
		if got := to.Bytes("a/p", "", noon, noon.AddDate(0, 0, 1)); got != 59 {
			t.Errorf("the pool has %d bytes, want 59", got)
		}
		to.restart(noon)
		to.want(client.UsageQuery{Period: "9999d"}, noon, "|a/p|x|s.test 50 0 0", "|a/p|y|t.test 9 0 0")
	}
	for _, bad := range []client.UsageRow{
		{Pool: "a/p"}, {Day: "2026-03-02", Pool: "a/p"}, {Day: "2026-03-01", Pool: "p"}, {Day: "2026-03-01", Pool: "a/p", Site: "a\x00b"},
		{Day: "2026-03-01", Pool: "a/p", UsageCounts: client.UsageCounts{BytesSent: -1}},
	} {
		if CheckRows([]client.UsageRow{bad}, noon) == nil {
			t.Errorf("%+v was accepted", bad)
		}
	}
}

// failing is a journal whose writes fail.
type failing struct{ lease.UsageJournal }

func (failing) CommitUsage(context.Context, []lease.Change) error { return errors.New("disk full") }

func TestRetryOfAFailedWriteCountsOnce(t *testing.T) {
	s := newStore(t)
	working, batch := s.Ledger.journal, []Entry{entry("a/p", "x", "s.test", 5)}
	s.Ledger.journal = failing{}
	if s.Add(t.Context(), "1", batch, noon) == nil {
		t.Error("a batch that was not stored was acknowledged")
	}
	s.Ledger.journal = working
	s.check(s.Add(t.Context(), "1", batch, noon))
	s.restart(noon)
	s.want(client.UsageQuery{}, noon, "|a/p|x|s.test 5 0 0")
}

func TestHugeCountsDoNotWrapAround(t *testing.T) {
	s := newStore(t)
	huge := entry("a/p", "x", "s.test", math.MaxInt64)
	s.check(s.Add(t.Context(), "1", []Entry{huge, huge}, noon))
	if got := s.Bytes("", "x", noon, noon.AddDate(0, 0, 1)); got != maxCount {
		t.Errorf("the client has %d bytes, want %d", got, maxCount)
	}
}

func TestPeriods(t *testing.T) {
	// Each value is the period and the previous one, or "" for an error.
	for text, want := range map[string]string{
		"today": "2026-03-01 2026-02-28", "7d": "2026-02-23..2026-03-01 2026-02-16..2026-02-22",
		"month": "2026-03-01..2026-03-31 2026-02-01..2026-02-28", "2024-02": "2024-02-01..2024-02-29 2024-01-01..2024-01-31",
		"2026-01-01..2026-01-02": "2026-01-01..2026-01-02 2025-12-30..2025-12-31",
		"0d":                     "", "-1d": "", "week": "", "2026-02-30": "", "2026-03-02..2026-03-01": "", "2026-03-01..": "", "01/03/2026": "",
	} {
		got := ""
		if p, err := parsePeriod(text, dateOf(noon)); err == nil {
			got = fmt.Sprint(p.view(), p.previous().view())
		}
		if got != want {
			t.Errorf("%s = %q, want %q", text, got, want)
		}
	}
}
