package traffic

import (
	"fmt"
	"testing"
	"time"

	"example.com/fairlead/api/client"
)

func TestNoisyHostDisplacesNoOtherFailure(t *testing.T) {
	var meter Meter
	store, now := newStore(), noon
	fail := func(host string) {
		meter.Fail(&FailedRequest{Refused: Refused{Token: "t", Host: host, Status: 404, Reason: "http_error"}, At: now.UnixNano()})
	}
	for minute := range 600 {
		now = noon.Add(time.Duration(minute) * time.Minute)
		for range 2 * meterFailures {
			fail("noisy.test")
		}
		if minute == 0 {
			fail("quiet.test")
		}
		store.AddBatch(fmt.Sprint(minute), Batch{Now: now.UnixNano(), Client: "crawler", Failures: meter.TakeFailures()["t"]}, now)
	}
	got := store.Traffic(client.TrafficQuery{Window: client.LastDay}, now).Failures
	if len(got) != listedPerHost+1 || got[listedPerHost].Host != "quiet.test" || !got[0].Time.Equal(now) {
		t.Errorf("failures = %+v, want the latest %d of noisy.test and the one of quiet.test", got, listedPerHost)
	}
	if stored := len(store.shards[""].failures[failureKind{"crawler", "noisy.test", "http_error"}]); stored != storedPerKind {
		t.Errorf("%d failures of noisy.test are stored, want %d", stored, storedPerKind)
	}
	before := noon.Add(3 * time.Hour)
	got = store.Traffic(client.TrafficQuery{Site: "noisy.test", Before: before}, now).Failures
	if len(got) == 0 || !got[0].Time.Before(before) || before.Sub(got[0].Time) > 30*time.Minute {
		t.Errorf("failures before %s = %+v, want one from the half hour before", before, got)
	}
}
