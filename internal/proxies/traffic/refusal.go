package traffic

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/attributes"
)

const (
	// BatchRefusals limits the refusals in a Batch. The API searches its proxies for the pools of each.
	BatchRefusals = 32
	// A Meter attributes refusals to hosts until it holds meterRefusals sums, and to pools until it holds twice as many.
	meterRefusals = 200
	// listedRefusals limits the refusals that a query returns.
	listedRefusals = 20
)

// Refused sums the requests that a gateway answered with the same error of its own.
type Refused struct {
	// Token is the API token with which the gateway reports the refusals.
	Token string `json:"-"`
	// Anonymous means that the requests had no valid token. Only their Status, Reason and wait are reported then, with
	// the token of another client, because a gateway has none of its own.
	Anonymous bool   `json:"anonymous,omitempty"`
	Host      string `json:"host,omitempty"`
	// Terms select the proxies that the requests could use. They are nil if that is unknown.
	Terms *attributes.Terms `json:"terms,omitempty"`
	// See client.Refusal for Status, Reason, Cause and Message.
	Status  int    `json:"status"`
	Reason  string `json:"reason"`
	Cause   string `json:"cause,omitempty"`
	Message string `json:"message,omitempty"`
	Count   uint32 `json:"count"`
	// Wait is the sum of the waits for a lease. It is 0 for errors that come before that.
	Wait time.Duration `json:"wait,omitempty"`

	// The receiver derives Pools and Namespace from Terms. Namespace is empty unless the refusals concern only one.
	Pools     []string `json:"-"`
	Namespace string   `json:"-"`
}

type meteredRefusal struct {
	token, host, selection, reason, cause string
	status                                int
}

// Refuse counts one refused request, which has no Token if it is anonymous. The parameter selection identifies r.Terms.
func (m *Meter) Refuse(r Refused, selection string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.refusals == nil {
		m.refusals = map[meteredRefusal]*Refused{}
	}
	key := meteredRefusal{r.Token, r.Host, selection, r.Reason, r.Cause, r.Status}
	if m.refusals[key] == nil && len(m.refusals) >= meterRefusals {
		key.host, r.Host = "", ""
	}
	if m.refusals[key] == nil && len(m.refusals) >= 2*meterRefusals {
		key.selection, r.Terms = "unknown", nil
	}
	r.Count, r.Anonymous = 1, r.Token == ""
	if earlier := m.refusals[key]; earlier != nil {
		r.Count, r.Wait = r.Count+earlier.Count, r.Wait+earlier.Wait
	}
	m.refusals[key] = &r
}

// TakeRefusals returns the sums since the previous call, by the token with which to report them. The anonymous ones
// get anyToken. If that is empty, they are retained for a later call.
func (m *Meter) TakeRefusals(anyToken string) map[string][]Refused {
	m.mu.Lock()
	defer m.mu.Unlock()
	taken := map[string][]Refused{}
	for key, r := range m.refusals {
		if token := cmp.Or(r.Token, anyToken); token != "" {
			taken[token] = append(taken[token], *r)
			delete(m.refusals, key)
		}
	}
	return taken
}

// refusalKey identifies a row of refusals. The row without a host sums all hosts, so that it is complete even if a
// broad crawl evicts the others.
type refusalKey struct {
	host, client, pools, reason, cause string
	status                             int
}

func (s *Store) addRefusal(r *Refused, clientName string, now time.Time) {
	if r.Anonymous {
		clientName = ""
	}
	t, c := s.shardOf(r.Namespace, now), &counts{Refused: r.Count, Wait: int64(r.Wait)}
	if r.Wait > 0 {
		c.Waits = r.Count
	}
	if r.gotNoProxy() {
		c.NoProxy = r.Count
	}
	t.add(r.Host, clientName, c, now)
	s.addToStalls(r, now)
	for _, pool := range r.Pools {
		t.pools.add(pool, now, c)
	}
	latest := &client.Refusal{
		Client: clientName, Pools: r.Pools, Status: r.Status, Reason: r.Reason, Cause: r.Cause,
		Last: timeOf(now.UnixNano()), Site: r.Host, Message: r.Message,
	}
	for _, host := range slices.Compact([]string{"", r.Host}) {
		e, _ := t.refusals.add(refusalKey{host, clientName, strings.Join(r.Pools, " "), r.Reason, r.Cause, r.Status}, now, c)
		e.refusal = latest
	}
}

// refusals returns the latest refusals that match q. A refusal belongs to no proxy. It requires s.mu.
func (s *Store) refusals(q client.TrafficQuery, p period) (rows []client.Refusal) {
	if q.Proxy != "" {
		return nil
	}
	for t := range s.visible {
		for key, e := range t.refusals.entries {
			if key.host != q.Site || q.Client != "" && key.client != q.Client || q.Pool != "" && !slices.Contains(e.refusal.Pools, q.Pool) {
				continue
			}
			row := *e.refusal
			row.Count = p.sum(e).Refused
			if row.Count > 0 {
				rows = append(rows, row)
			}
		}
	}
	slices.SortFunc(rows, func(a, b client.Refusal) int {
		return cmp.Or(b.Last.Compare(a.Last), cmp.Compare(a.Client, b.Client), cmp.Compare(a.Reason, b.Reason),
			cmp.Compare(a.Cause, b.Cause), slices.Compare(a.Pools, b.Pools))
	})
	return rows[:min(len(rows), listedRefusals)]
}
