package usage

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/api/client"
)

var groupings = []string{"day", "pool", "client", "site"}

// never is the compared period of a query without one.
var never = period{1, 0}

// query is a valid client.UsageQuery.
type query struct {
	client.UsageQuery

	period, compared period
	visible          func(Key) bool
}

// group identifies a row of the result.
type group struct {
	day string
	Key
}

// Query returns all rows for q among the totals for which `visible` is true. It fails only if q is invalid.
// prices has the current ones by pool, and may hold only pools that are wholly visible.
func (l *Ledger) Query(asked client.UsageQuery, visible func(Key) bool, prices map[string]Price, now time.Time) (client.Usage, error) {
	q := query{UsageQuery: asked, visible: visible, compared: never}
	if err := errors.Join(q.parsePeriods(dateOf(now)), q.parseGrouping()); err != nil {
		return client.Usage{}, err
	}
	u := client.Usage{Period: q.period.view(), By: q.By}
	first := q.period.from
	if q.Compare != "" {
		u.Compared, first = q.compared.view(), min(first, q.compared.from)
	}
	if oldest := dateOf(now) - retainedDays; first < oldest {
		u.Warning = fmt.Sprintf("Usage before %s is no longer stored.", oldest)
	}
	sums := l.sums(&q)
	var costs map[group]charges
	costs, u.Cost = l.costs(&q, prices, now)
	// A monthly fee needs a row even without usage.
	for g := range costs {
		if _, ok := sums[g]; !ok {
			sums[g] = [2]client.UsageCounts{}
		}
	}
	for g, counts := range sums {
		u.Rows = append(u.Rows, client.UsageRow{Day: g.day, Pool: g.Pool, Client: g.Client, Site: g.Site, UsageCounts: counts[0], Compared: counts[1]})
		u.Total.UsageCounts = sum(u.Total.UsageCounts, counts[0])
		u.Total.Compared = sum(u.Total.Compared, counts[1])
	}
	u.Matches = len(u.Rows)
	slices.SortFunc(u.Rows, largestFirst)
	if u.Cost != nil {
		for _, r := range u.Rows {
			u.Cost.Rows = append(u.Cost.Rows, costs[group{r.Day, Key{r.Pool, r.Client, r.Site}}].view())
		}
	}
	return u, nil
}

func (q *query) parsePeriods(today date) (err error) {
	q.period, err = parsePeriod(cmp.Or(q.Period, "today"), today)
	switch {
	case err != nil || q.Compare == "":
	case q.Compare == "previous":
		q.compared = q.period.previous()
	default:
		q.compared, err = parsePeriod(q.Compare, today)
	}
	return err
}

func (q *query) parseGrouping() error {
	if len(q.By) == 0 {
		q.By = groupings[1:]
	}
	for i, name := range q.By {
		switch {
		case !slices.Contains(groupings, name):
			return fmt.Errorf("cannot group by %q: use %s", name, strings.Join(groupings, ", "))
		case slices.Contains(q.By[:i], name):
			return fmt.Errorf("%s is listed twice in the grouping", name)
		case name == "day" && q.Compare != "":
			return errors.New("a comparison of periods cannot be grouped by day")
		}
	}
	return nil
}

// sums returns each group's counts in the period and in the compared period.
func (l *Ledger) sums(q *query) map[group][2]client.UsageCounts {
	sums := map[group][2]client.UsageCounts{}
	l.mu.Lock()
	defer l.mu.Unlock()
	for on, d := range l.days {
		for i, p := range []period{q.period, q.compared} {
			if !p.has(on) {
				continue
			}
			for key, r := range d.rows {
				if q.selects(key) {
					g := q.groupOf(d.prefix, key)
					counts := sums[g]
					counts[i] = sum(counts[i], r.UsageCounts)
					sums[g] = counts
				}
			}
		}
	}
	return sums
}

func (q *query) selects(k Key) bool {
	return q.selectsPool(k.Pool) && (q.Client == "" || q.Client == k.Client) && (q.Site == "" || q.Site == k.Site) && q.visible(k)
}

func (q *query) selectsPool(key string) bool {
	_, name, _ := strings.Cut(key, "/")
	return q.Pool == "" || q.Pool == key || q.Pool == name
}

func (q *query) groupOf(day string, k Key) group {
	keep := func(name, value string) string {
		if slices.Contains(q.By, name) {
			return value
		}
		return ""
	}
	return group{keep("day", day), Key{keep("pool", k.Pool), keep("client", k.Client), keep("site", k.Site)}}
}

func largestFirst(a, b client.UsageRow) int {
	return cmp.Or(
		cmp.Compare(a.Day, b.Day), cmp.Compare(b.Bytes()-b.Compared.Bytes(), a.Bytes()-a.Compared.Bytes()),
		cmp.Compare(a.Pool, b.Pool), cmp.Compare(a.Client, b.Client), cmp.Compare(a.Site, b.Site),
	)
}
