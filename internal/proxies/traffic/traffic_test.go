package traffic

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/api/client"
)

var (
	noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	shop = Key{Host: "shop.example", Proxy: "ns/a"}
)

func newStore() *Store {
	return NewStore(noon, func(string) (string, bool) { return "ns/pool", true })
}

// deliver passes the meter's samples through JSON, from a gateway whose clock is ahead by skew.
func deliver(t *testing.T, m *Meter, s *Store, id string, now time.Time, skew time.Duration) {
	t.Helper()
	var batch Batch
	data, err := json.Marshal(Batch{Now: now.Add(skew).UnixNano(), Samples: m.Take()})
	if err == nil {
		err = json.Unmarshal(data, &batch)
	}
	if err != nil {
		t.Fatal(err)
	}
	s.AddBatch(id, batch, now)
	s.AddBatch(id, batch, now) // a retry
}

func TestSumsMatchTheEventsOfEachWindow(t *testing.T) {
	random, store, now := rand.New(rand.NewPCG(1, 2)), newStore(), noon
	results := []Result{OK, Banned, RateLimited, HTTPError, Failed, Tunnel, TunnelFailed}
	var events []Event
	var meter Meter
	for i := range 3000 { // about two days
		now = now.Add(time.Duration(random.IntN(120)) * time.Second)
		e := Event{Key: Key{fmt.Sprint("host", random.IntN(2)), fmt.Sprint("ns/p", random.IntN(2))}, At: now, Result: results[random.IntN(len(results))], Received: random.Int64N(1000)}
		events = append(events, e)
		meter.Add(&e)
		deliver(t, &meter, store, fmt.Sprint(i), now, 0)
	}
	for window, from := range map[client.Window]time.Time{
		client.LastHour: now.Truncate(5 * time.Minute).Add(-time.Hour), client.LastDay: now.Truncate(time.Hour).Add(-24 * time.Hour),
	} {
		want := func(host, proxy string) client.TrafficCounts {
			n, bytes := map[Result]int64{}, int64(0)
			for _, e := range events {
				if !e.At.Before(from) && (host == "" || e.Host == host) && (proxy == "" || e.Proxy == proxy) {
					n[e.Result]++
					bytes += e.Received
				}
			}
			return client.TrafficCounts{
				Requests: n[OK] + n[Banned] + n[RateLimited] + n[HTTPError] + n[Failed], Succeeded: n[OK], Banned: n[Banned], RateLimited: n[RateLimited],
				HTTPErrors: n[HTTPError], Failed: n[Failed], Tunnels: n[Tunnel], TunnelsFailed: n[TunnelFailed], BytesReceived: bytes,
			}
		}
		for _, q := range []client.TrafficQuery{{}, {Pool: "ns/pool"}, {Proxy: "ns/p1"}, {Site: "host0"}} {
			q.Window = window
			got, requests := store.Traffic(q, now), int64(0)
			for _, point := range got.Points {
				requests += point.Requests
			}
			if diff := cmp.Diff(want(q.Site, q.Proxy), got.Total); diff != "" || requests != got.Total.Requests || !got.From.Equal(from) {
				t.Errorf("%+v from %s, with %d requests in its points (-want +got):\n%s", q, got.From, requests, diff)
			}
		}
		site := store.Site("host1", window, now)
		if len(site.Proxies) != 2 || site.Other != (client.TrafficCounts{}) {
			t.Fatalf("%s: %+v", window, site)
		}
		for _, row := range site.Proxies {
			if diff := cmp.Diff(want("host1", row.Proxy), row.TrafficCounts); diff != "" {
				t.Errorf("%s through %s (-want +got):\n%s", window, row.Proxy, diff)
			}
		}
	}
}

func TestFailingSinceIsTheFirstFailureAfterTheLastSuccess(t *testing.T) {
	type at map[int]Result // by second
	for name, test := range map[string]struct {
		results at
		since   int
	}{
		"never succeeded":                 {at{1: Banned, 2: Banned}, 1},
		"banned after a success":          {at{1: Failed, 2: OK, 3: Banned, 4: RateLimited}, 3},
		"recovered":                       {at{1: Banned, 2: OK}, 0},
		"a 404 changes nothing":           {at{1: Banned, 2: HTTPError}, 1},
		"a tunnel ends failures":          {at{1: TunnelFailed, 2: Tunnel}, 0},
		"a tunnel does not end a new ban": {at{1: Banned, 2: Tunnel}, 1},
		"a later tunnel ends a ban":       {at{1: Banned, 600: Tunnel}, 0},
	} {
		var want time.Time
		if test.since > 0 {
			want = noon.Add(time.Duration(test.since) * time.Second)
		}
		for _, order := range []int{1, -1} { // batches of several gateways may overtake each other
			var seconds []int
			for second := range test.results {
				seconds = append(seconds, second)
			}
			slices.SortFunc(seconds, func(a, b int) int { return order * (a - b) })
			store, meter := newStore(), &Meter{}
			for _, second := range seconds {
				skew := time.Duration(second%3) * time.Hour
				meter.Add(&Event{Key: shop, At: noon.Add(time.Duration(second)*time.Second + skew), Result: test.results[second]})
				deliver(t, meter, store, fmt.Sprint(second), noon.Add(time.Hour), skew)
			}
			if got := store.FailingSince(shop); !got.Equal(want) {
				t.Errorf("%s, order %d: failing since %s, want %s", name, order, got, want)
			}
		}
	}
}

func TestBroadCrawlRetainsTheBusySitesAndTheTotal(t *testing.T) {
	const hosts = 100_000
	store, meter := newStore(), &Meter{}
	for i := range hosts {
		if i%100 == 0 {
			meter.Add(&Event{Key: shop, At: noon, Result: OK})
		}
		if i >= hosts/2 && i%100 == 0 { // starts when the table is full
			meter.Add(&Event{Key: Key{"late.example", "ns/b"}, At: noon, Result: Banned})
		}
		meter.Add(&Event{Key: Key{fmt.Sprint("host", i), fmt.Sprint("ns/p", i%50)}, At: noon, Result: OK})
		if i%5000 == 4999 {
			deliver(t, meter, store, fmt.Sprint(i), noon, 0)
		}
	}
	list, failing := store.Sites(client.LastHour, noon)
	requests, total := map[string]int64{}, list.Other.Requests
	for _, site := range list.Sites {
		requests[site.Host] = site.Requests
		total += site.Requests
	}
	if requests[shop.Host] != 1000 || requests["late.example"] != 500 || total != hosts+1500 {
		t.Errorf("%d and %d requests to the busy sites, %d in total", requests[shop.Host], requests["late.example"], total)
	}
	if diff := cmp.Diff(map[Key]time.Time{{"late.example", "ns/b"}: noon}, failing); diff != "" {
		t.Errorf("failing (-want +got):\n%s", diff)
	}
	if len(list.Sites) > 1000 || len(store.shards["ns"].pairs.entries) > 1000 {
		t.Errorf("%d sites and %d pairs are tracked", len(list.Sites), len(store.shards["ns"].pairs.entries))
	}
	store.Add(&Event{Key: shop, At: noon.Add(26 * time.Hour), Result: OK})
	if n := len(store.shards["ns"].sites.entries) + len(store.shards["ns"].pairs.entries) + len(store.shards["ns"].proxies.entries); n != 3 {
		t.Errorf("%d entries remain after a day, want those of the latest event", n)
	}
}

func TestFailingProxyOutlastsBusierOnes(t *testing.T) {
	store := newStore()
	store.Add(&Event{Key: shop, At: noon, Result: Failed})
	for i := range 30_000 {
		store.Add(&Event{Key: Key{shop.Host, fmt.Sprint("ns/p", i/2)}, At: noon, Result: OK})
	}
	site := store.Site(shop.Host, client.LastHour, noon)
	requests := site.Other.Requests
	for _, row := range site.Proxies {
		requests += row.Requests
	}
	if !store.FailingSince(shop).Equal(noon) || len(site.Proxies) > 10_000 || requests != 30_001 {
		t.Errorf("failing since %s, among %d proxies with %d requests", store.FailingSince(shop), len(site.Proxies), requests)
	}
}
