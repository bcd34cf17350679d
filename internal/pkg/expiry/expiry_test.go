package expiry

import (
	"testing"
	"time"
)

func TestTheEarliestDateCountsUntilItsGatewayStopsReporting(t *testing.T) {
	var r Reports
	start := time.Unix(1_800_000_000, 0)
	old, renewed := start.Add(time.Hour), start.Add(1000*time.Hour)
	for _, step := range []struct {
		at             time.Duration
		reported, want time.Time
	}{{0, renewed, renewed}, {time.Second, old, old}, {2 * time.Second, renewed, old}, {time.Minute, renewed, renewed}} {
		r.Add(Encode([]Certificate{{Name: GatewayCA.Name, NotAfter: step.reported}, {Name: "other", NotAfter: old}}), start.Add(step.at))
		if got := r.Certificates(); len(got) != 1 || !got[0].NotAfter.Equal(step.want) {
			t.Errorf("at %s: certificates = %v, want only the CA until %s", step.at, got, step.want)
		}
	}
}
