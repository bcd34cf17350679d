package usage

import (
	"context"
	"fmt"
	"strings"
	"time"
	"unicode"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/text"
)

// maxName keeps the key of a record within the journal's limit.
const maxName = 320

// CleanName returns s in a form that can be stored in a Key and printed on a terminal.
func CleanName(s string) string {
	return text.Head(strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return unicode.ReplacementChar
		}
		return r
	}, s), maxName, "")
}

// CheckRows returns an error unless each of rows could have been exported.
func CheckRows(rows []client.UsageRow, now time.Time) error {
	for i, r := range rows {
		on, err := parseDate(r.Day)
		switch {
		case err != nil || on > dateOf(now):
			return fmt.Errorf("rows[%d]: day %q must be a date such as 2026-03-01, and not in the future", i, r.Day)
		case !strings.Contains(r.Pool, "/"):
			return fmt.Errorf("rows[%d]: pool %q must be namespace/name", i, r.Pool)
		case CleanName(r.Pool) != r.Pool || CleanName(r.Client) != r.Client || CleanName(r.Site) != r.Site:
			return fmt.Errorf("rows[%d]: a name has control characters or more than %d bytes", i, maxName)
		case min(r.Requests, r.Tunnels, r.BytesSent, r.BytesReceived, r.InstanceSeconds, r.Succeeded, r.Unsuccessful) < 0 || r.RoundingSeconds < -r.InstanceSeconds:
			return fmt.Errorf("rows[%d]: a count is negative", i)
		}
	}
	return nil
}

// Import stores rows that passed CheckRows. It replaces the rows of a day, pool and client if the imported ones add up to
// more. Merging site by site would count a site twice if only one side had added it to client.OtherSites.
func (l *Ledger) Import(ctx context.Context, rows []client.UsageRow, now time.Time) error {
	days := map[date][]Entry{}
	for _, r := range rows {
		if on, _ := parseDate(r.Day); on >= dateOf(now)-retainedDays {
			days[on] = append(days[on], Entry{Key{r.Pool, r.Client, r.Site}, r.UsageCounts})
		}
	}
	return l.update(ctx, func() {
		for on, entries := range days {
			l.day(on).merge(entries)
		}
	})
}

func (d *day) merge(entries []Entry) {
	account := func(k Key) Key { return Key{Pool: k.Pool, Client: k.Client} }
	size := func(c client.UsageCounts) int64 {
		return plus(plus(plus(plus(plus(0, c.BytesSent), c.BytesReceived), c.Requests), c.Tunnels), c.InstanceSeconds)
	}
	// surplus is by how much the imported rows of an account exceed the stored ones.
	surplus := map[Key]int64{}
	for _, e := range entries {
		surplus[account(e.Key)] = plus(surplus[account(e.Key)], size(e.UsageCounts))
	}
	for key, r := range d.rows {
		surplus[account(key)] = max(0, surplus[account(key)]-size(r.UsageCounts))
	}
	for key := range d.rows {
		if surplus[account(key)] > 0 {
			d.remove(key)
		}
	}
	for _, e := range entries {
		if surplus[account(e.Key)] > 0 {
			d.add(e.Key, e.UsageCounts)
		}
	}
	d.trim()
}
