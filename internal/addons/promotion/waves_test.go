package promotion

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

func TestAnOrdinaryWaitNamesTheSoak(t *testing.T) {
	t.Parallel()

	type wait struct {
		Message string
		Until   time.Time
		Soak    Soak
	}

	ends := noon.Add(time.Second)
	later := &metav1.Time{Time: noon.Add(2 * time.Hour)}

	holding := func(hold addons.Hold) Report {
		r := stagingWith("running: tag=1")
		r.Addons[0].Phase = addons.PhasePending
		r.Addons[0].Hold = &hold
		r.Addons[0].Until = hold.Until

		return r
	}

	stopped := stagingWith("soaked: tag=1, soaking: tag=2")
	stopped.Outages = []Outage{{From: noon}}

	for name, c := range map[string]struct {
		report Report
		want   wait
	}{
		"in the followed cluster": {
			stagingWith("soaked: tag=1, soaking: tag=2"),
			wait{"commit m is soaking in staging until 2026-01-05T12:00:01Z", ends, Soak{Cluster: "staging", Until: ends}},
		},
		"two waves before it": {
			holding(addons.Hold{Reason: addons.HoldFollow, Until: later, SoakingIn: "dev", SoakingUntil: &metav1.Time{Time: ends}}),
			wait{"staging is waiting for an earlier wave: the change is soaking in dev until 2026-01-05T12:00:01Z", later.Add(time.Hour), Soak{Cluster: "dev", Until: ends}},
		},
		"two waves before it, in an outage": {
			holding(addons.Hold{Reason: addons.HoldFollow, SoakingIn: "dev"}),
			wait{Message: "staging is waiting for an earlier wave: the change is soaking in dev", Soak: Soak{Cluster: "dev"}},
		},
		"behind a cluster of 0.13.0": {
			holding(addons.Hold{Reason: addons.HoldFollow, Until: later}),
			wait{Message: "staging is waiting for an earlier wave", Until: later.Add(time.Hour)},
		},
		"while the worker is down": {
			stopped,
			wait{
				Message: "commit m is soaking in staging until 2026-01-05T12:00:01Z; the worker of staging has been down since 2026-01-05T12:00:00Z, which extends the wait",
				Soak:    Soak{Cluster: "staging"},
			},
		},
	} {
		j := judgeOf(c.report)

		v, err := j.Verdict(t.Context(), changeOf("tag=1", "tag=2"))
		if err != nil {
			t.Fatal(err)
		}

		v, soak := j.Explain("shop", v)
		if diff := cmp.Diff(c.want, wait{Message: v.Waits, Until: v.Until, Soak: soak}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
