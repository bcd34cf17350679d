package traffic

import (
	"fmt"
	"testing"
	"time"

	"example.com/fairlead/api/client"
)

func TestRefusalsOfABroadCrawlStayCompleteAndBounded(t *testing.T) {
	var meter Meter
	store := newStore()
	const batches, hosts = 20, 1000
	for batch := range batches {
		for host := range hosts {
			meter.Refuse(Refused{Token: "t", Host: fmt.Sprint("h", batch, "-", host), Status: 503, Reason: "no_match", Wait: time.Second}, "")
		}
		store.AddBatch(fmt.Sprint(batch), Batch{Client: "crawler", Refusals: meter.TakeRefusals("")["t"]}, noon)
	}
	got := store.Traffic(client.TrafficQuery{Client: "crawler"}, noon)
	if want := (client.TrafficCounts{Refused: batches * hosts, NoProxy: batches * hosts, WaitMillis: 1000}); got.Total != want {
		t.Errorf("total = %+v, want %+v", got.Total, want)
	}
	if len(got.Refusals) != 1 || got.Refusals[0].Count != batches*hosts {
		t.Errorf("refusals = %+v, want one row with all of them", got.Refusals)
	}
	if table := store.shards[""].refusals; len(table.entries) > table.limit {
		t.Errorf("%d rows are tracked, want at most %d", len(table.entries), table.limit)
	}
}

func TestAnonymousRefusalsWaitForAToken(t *testing.T) {
	var meter Meter
	meter.Refuse(Refused{Status: 407, Reason: "unauthorized"}, "")
	if got := meter.TakeRefusals(""); len(got) != 0 {
		t.Errorf("without a token: %+v, want none", got)
	}
	if got := meter.TakeRefusals("t")["t"]; len(got) != 1 || !got[0].Anonymous {
		t.Errorf("with a token: %+v, want one anonymous sum", got)
	}
}

func TestTheWaitCountsForSitePoolAndClientButNotForTheProxy(t *testing.T) {
	store := newStore()
	for _, wait := range []time.Duration{time.Second, 3 * time.Second} {
		store.Add(&Event{Key: shop, Client: "crawler", At: noon, Result: OK, Latency: 300 * time.Millisecond, Wait: wait})
	}
	for q, wait := range map[client.TrafficQuery]float64{{Site: shop.Host}: 2000, {Pool: "ns/pool"}: 2000, {Client: "crawler"}: 2000, {Proxy: shop.Proxy}: 0} {
		want := client.TrafficCounts{Requests: 2, Succeeded: 2, LatencyMillis: 300, WaitMillis: wait}
		if got := store.Traffic(q, noon).Total; got != want {
			t.Errorf("%+v = %+v, want %+v", q, got, want)
		}
	}
	if other := store.Site(shop.Host, client.LastHour, noon).Other; other != (client.TrafficCounts{}) {
		t.Errorf("traffic of other proxies = %+v, want none", other)
	}
}
