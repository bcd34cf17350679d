package outdated_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/charts/outdated"
)

func listing(all ...addons.Addon) outdated.ListAddons {
	return func(_ context.Context, list *addons.AddonList) error {
		list.Items = all

		return nil
	}
}

func addon(name, host, running string) (a addons.Addon) {
	a.Name, a.Status.Phase, a.Status.Revision = name, addons.PhaseSynced, running
	a.Spec.Source.Helm = &addons.HelmSource{Repo: "https://" + host + "/?token=c4nary", Chart: "charts/my-shop", Version: "~1"}
	return a
}

func TestLatestVersion(t *testing.T) {
	for _, c := range []struct{ running, inRange, stable, any, want string }{
		{"my-shop-1.9.0", "1.10.0", "2.0.0", "3.0.0-rc.1", "2.0.0 true"},
		{"my-shop-1.0.0", "v1.0.0", "v1.0.0", "2.0.0-rc.1", "v1.0.0 false"},
		{"my-shop-1.0.0", "1.1.0-rc.1", "1.0.0", "2.0.0-rc.1", "1.1.0-rc.1 true"},
		{"my-shop-2.0.0-rc.1", "2.0.0-rc.1", "1.0.0", "2.0.0-rc.2", "2.0.0-rc.2 true"},
		{"my-shop-2.0.0-rc.1", "2.0.0-rc.1", "2.0.0", "3.0.0-rc.1", "2.0.0 true"},
		{"my-shop-1.0.0-1", "1.0.0-1", "", "1.0.0-2", "1.0.0-2 true"},
		{"my-shop-3.0.0", "", "2.0.0", "2.0.0", "2.0.0 false"},
		{"other-0.1.0", "1.0.0", "1.0.0", "1.0.0", "1.0.0 false"},
	} {
		list := func(context.Context, string) (outdated.Newest, error) {
			return outdated.Newest{InRange: c.inRange, Stable: c.stable, Any: c.any}, nil
		}
		v := outdated.New(nil, list, time.Now).Check(t.Context(), []addons.Addon{addon("shop", "a", c.running), {}})
		if len(v) != 1 || fmt.Sprint(v[0].Latest, " ", v[0].Outdated) != c.want {
			t.Errorf("%+v: got %+v", c, v)
		}
	}
}

func TestAHangingHostHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all []addons.Addon
		for i := range 50 {
			all = append(all, addon(fmt.Sprint("hangs-", i), "down.example", "my-shop-1.0.0"))
		}
		all = append(all, addon("works", "up.example", "my-shop-1.0.0"))
		list := func(ctx context.Context, name string) (outdated.Newest, error) {
			if strings.HasPrefix(name, "hangs") {
				<-ctx.Done()
			}
			return outdated.Newest{Stable: "2.0.0"}, ctx.Err()
		}
		got := map[string]int{}
		for _, v := range outdated.New(nil, list, time.Now).Check(t.Context(), all) {
			got[v.Latest+v.Error]++
		}
		if diff := cmp.Diff(map[string]int{"2.0.0": 1, "down.example did not answer within 25s": 50}, got); diff != "" {
			t.Error(diff)
		}
	})
}

func TestListsUseTheLastResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := addon("shop", "a", "my-shop-1.0.0")
		var requests atomic.Int32
		tracker := outdated.New(listing(a), func(context.Context, string) (outdated.Newest, error) {
			if requests.Add(1) > 1 {
				return outdated.Newest{}, errors.New("down")
			}
			return outdated.Newest{Stable: "2.0.0"}, nil
		}, time.Now)
		go tracker.Run(t.Context())
		var got []string
		for _, after := range []time.Duration{0, 0, 59 * time.Minute, time.Minute} {
			time.Sleep(after) // the clock is fake
			synctest.Wait()
			count := requests.Load()
			got = append(got, fmt.Sprint(count, " ", tracker.Newer(&a)))
		}
		if diff := cmp.Diff([]string{"0 ", "1 2.0.0", "1 2.0.0", "2 2.0.0"}, got); diff != "" {
			t.Errorf("requests and newer version (-want +got):\n%s", diff)
		}
		a.Status.Revision = "my-shop-2.0.0"
		if newer := tracker.Newer(&a); newer != "" {
			t.Errorf("after the upgrade, the newer version is %s", newer)
		}
	})
}
