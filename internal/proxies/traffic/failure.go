package traffic

import (
	"cmp"
	"slices"
	"time"

	"example.com/fairlead/api/client"
)

const (
	// Between two calls of TakeFailures, a Meter holds meterFailures, of which meterFailuresPerKind may be of one kind.
	meterFailures        = 256
	meterFailuresPerKind = 5
	// A shard holds storedKinds kinds with storedPerKind failures each. The latestPerKind latest are never thinned out.
	storedKinds   = 250
	storedPerKind = 60
	latestPerKind = 20
	// A query returns listedFailures, of which listedPerHost may be of one host unless the query names it.
	listedFailures = 20
	listedPerHost  = 5
)

// FailedRequest is one request that ended without a successful response. See client.FailedRequest for its fields.
type FailedRequest struct {
	// Refused describes the outcome, even if that is a response of the site. Its Count is unused.
	Refused

	// At is in Unix nanoseconds.
	At       int64  `json:"at"`
	Proxy    string `json:"proxy,omitempty"`
	ExitIP   string `json:"exitIP,omitempty"`
	Attempts int    `json:"attempts,omitempty"`
}

// failureKind identifies the failures that share a limit, so that a host's many 404s displace neither its timeouts nor
// the failures of other hosts. The client is a token in a Meter, and a name in a Store.
type failureKind struct{ client, host, reason string }

type storedFailure struct {
	client.FailedRequest

	pools []string
}

// Fail records a failed request, unless the Meter already holds too many.
func (m *Meter) Fail(f *FailedRequest) {
	m.mu.Lock()
	defer m.mu.Unlock()
	kind := failureKind{f.Token, f.Host, f.Reason}
	if len(m.failures) >= meterFailures || m.failuresOfKind[kind] >= meterFailuresPerKind {
		return
	}
	if m.failuresOfKind == nil {
		m.failuresOfKind = map[failureKind]int{}
	}
	m.failuresOfKind[kind]++
	m.failures = append(m.failures, *f)
}

// TakeFailures returns the failed requests since the previous call, by token.
func (m *Meter) TakeFailures() map[string][]FailedRequest {
	m.mu.Lock()
	defer m.mu.Unlock()
	taken := map[string][]FailedRequest{}
	for _, f := range m.failures {
		taken[f.Token] = append(taken[f.Token], f)
	}
	m.failures, m.failuresOfKind = nil, nil
	return taken
}

// addFailure stores a failed request of the batch b. It requires s.mu.
func (s *Store) addFailure(f *FailedRequest, b *Batch, now time.Time) {
	age := max(0, time.Duration(b.Now-f.At))
	stored := storedFailure{pools: f.Pools, FailedRequest: client.FailedRequest{
		Time: now.Add(-age).UTC().Truncate(time.Millisecond), Client: b.Client, Host: f.Host, Proxy: f.Proxy, ExitIP: f.ExitIP,
		Attempts: f.Attempts, Status: f.Status, Reason: f.Reason, Message: f.Message,
	}}
	if pool, _ := s.poolOf(f.Proxy); pool != "" {
		stored.pools = []string{pool}
	}
	t, kind := s.shardOf(f.Namespace, now), failureKind{b.Client, f.Host, f.Reason}
	if t.failures[kind] == nil && len(t.failures) >= storedKinds {
		t.evictStalestKind()
	}
	list := t.failures[kind]
	list = append(list, stored)
	// Batches of several gateways overtake each other.
	slices.SortStableFunc(list, func(a, b storedFailure) int { return a.Time.Compare(b.Time) })
	t.failures[kind] = thinOut(list, now)
}

func (t *shard) evictStalestKind() {
	var stalest failureKind
	var oldest time.Time
	for kind, list := range t.failures {
		if last := list[len(list)-1].Time; oldest.IsZero() || last.Before(oldest) {
			stalest, oldest = kind, last
		}
	}
	delete(t.failures, stalest)
}

// thinOut enforces storedPerKind on a list in time order. It drops an expired failure, or else the one whose loss leaves
// the shortest gap. A host that fails all night thus retains examples from the whole night.
func thinOut(list []storedFailure, now time.Time) []storedFailure {
	if len(list) <= storedPerKind {
		return list
	}
	if now.Sub(list[0].Time) > 24*time.Hour {
		return slices.Delete(list, 0, 1)
	}
	gap := func(i int) time.Duration { return list[i+1].Time.Sub(list[i-1].Time) }
	densest := 1
	for i := 2; i < len(list)-latestPerKind; i++ {
		if gap(i) < gap(densest) {
			densest = i
		}
	}
	return slices.Delete(list, densest, densest+1)
}

// failures returns the latest failed requests that match q. With q.Before, it searches the last day whatever the
// window is. It requires s.mu.
func (s *Store) failures(q client.TrafficQuery, now time.Time) (rows []client.FailedRequest) {
	if !q.Before.IsZero() {
		q.Window = client.LastDay
	}
	var matches []*storedFailure
	from := s.period(q.Window, now).From
	for t := range s.visible {
		for _, list := range t.failures {
			for i := range list {
				if list[i].matches(&q, from) {
					matches = append(matches, &list[i])
				}
			}
		}
	}
	slices.SortStableFunc(matches, func(a, b *storedFailure) int {
		return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Client, b.Client), cmp.Compare(a.Reason, b.Reason))
	})
	listed := map[string]int{}
	for _, f := range matches {
		if len(rows) < listedFailures && (q.Site != "" || listed[f.Host] < listedPerHost) {
			listed[f.Host]++
			rows = append(rows, f.FailedRequest)
		}
	}
	return rows
}

func (f *storedFailure) matches(q *client.TrafficQuery, from time.Time) bool {
	selects := func(filter, value string) bool { return filter == "" || filter == value }
	return selects(q.Site, f.Host) && selects(q.Client, f.Client) && selects(q.Proxy, f.Proxy) &&
		(q.Pool == "" || slices.Contains(f.pools, q.Pool)) && !f.Time.Before(from) && (q.Before.IsZero() || f.Time.Before(q.Before))
}
