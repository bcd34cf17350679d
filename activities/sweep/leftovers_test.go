package sweep

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/temporal/wire"
)

type fakeReclaimer struct {
	*backend
	leftovers []provider.Leftover
	reclaimed []string
}

func (r *fakeReclaimer) Leftovers(context.Context) ([]provider.Leftover, error) {
	return r.leftovers, nil
}

func (r *fakeReclaimer) Reclaim(_ context.Context, id provider.ID) error {
	r.reclaimed = append(r.reclaimed, id.Name)
	return nil
}

func TestOnlyOldLeftoversWithoutAProxyAreReclaimed(t *testing.T) {
	for mode, want := range map[Mode][]string{Delete: {"proxy-leaked-1", "proxy-leaked-2"}, Report: nil, Off: nil} {
		p, b, _ := inMemory(t, aPair("waiting", noInstance), aPair("elsewhere", noInstance))
		p.Cache = namespacedReader{p.Cache, "unwatched"} // as if another installation managed them
		r := &fakeReclaimer{backend: b, leftovers: []provider.Leftover{{ID: provider.ID{Name: "proxy-new"}, CreatedAt: now}}}
		for _, name := range []string{"proxy-waiting", provider.InstanceName("uid-elsewhere"), "proxy-leaked-1", "proxy-leaked-2", "proxy-over-budget"} {
			r.leftovers = append(r.leftovers, provider.Leftover{ID: provider.ID{Name: name}, CreatedAt: now.Add(-time.Hour)})
		}
		p.Provider, p.Orphans.Mode, p.Orphans.KillBudget = r, mode, 2
		result, err := p.Sweep(t.Context(), wire.SweepInput{})
		if diff := cmp.Diff(want, r.reclaimed); diff != "" || err != nil || result.Problem != "" {
			t.Errorf("mode %s: %v, %+v\n%s", mode, err, result, diff)
		}
	}
}
