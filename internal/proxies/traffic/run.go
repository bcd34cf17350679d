package traffic

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"example.com/fairlead/api/client"
)

const (
	// MaxRunName is the greatest length of a run's name, in bytes.
	MaxRunName = 100
	// listedRuns limits the runs that a query returns.
	listedRuns = 20
)

// runKey identifies the traffic of the runs of `fairlead connect` with one name and token. The row without a host sums
// all hosts.
type runKey struct{ name, client, host string }

// ValidRunName reports whether name may be stored and shown. It may be empty.
func ValidRunName(name string) bool {
	return len(name) <= MaxRunName && utf8.ValidString(name) && !strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) })
}

func (t *shard) addRun(sample *Sample, clientName string, now time.Time) {
	if sample.Run == "" {
		return
	}

	for _, host := range slices.Compact([]string{"", sample.Host}) {
		e, _ := t.runs.add(runKey{sample.Run, clientName, host}, now, &sample.counts)
		e.active = now.UnixNano()
	}
}

// runs returns the runs that match q, the most recent first. They are not known by pool or proxy. It requires s.mu.
func (s *Store) runs(q client.TrafficQuery, p period) (rows []client.Run) {
	if q.Pool != "" || q.Proxy != "" {
		return nil
	}

	matches := map[runKey][]*entry{}

	for t := range s.visible {
		for key, e := range t.runs.entries {
			ofClient := q.Client == "" || key.client == q.Client
			if ofClient && key.host == q.Site && len(p.buckets(e)) > 0 {
				matches[key] = append(matches[key], e)
			}
		}
	}

	for key, entries := range matches {
		latest := slices.MaxFunc(entries, func(a, b *entry) int { return cmp.Compare(a.active, b.active) })
		rows = append(rows, client.Run{Name: key.name, Client: key.client, Last: timeOf(latest.active), TrafficCounts: p.sum(entries...).view()})
	}

	slices.SortFunc(rows, func(a, b client.Run) int {
		return cmp.Or(b.Last.Compare(a.Last), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Client, b.Client))
	})

	return rows[:min(len(rows), listedRuns)]
}
