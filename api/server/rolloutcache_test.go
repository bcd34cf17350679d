package server_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/server"
	"example.com/fairlead/internal/addons/promotion"
)

// addonListCounter counts the lists of whole Addons.
type addonListCounter struct {
	client.Client

	lists int
}

func (c *addonListCounter) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if _, ok := list.(*addons.AddonList); ok {
		c.lists++
	}

	return c.Client.List(ctx, list, opts...)
}

func TestRolloutsUseTheCacheOnlyIfItIsCurrent(t *testing.T) {
	at := func(name, resourceVersion string) client.Object {
		a := running(name, name+"-"+resourceVersion, commitA)
		a.ResourceVersion = resourceVersion

		return a
	}

	for name, c := range map[string]struct {
		cached    []client.Object
		wantLists int
	}{
		"current":           {[]client.Object{at("db", "5"), at("web", "7")}, 0},
		"missed an update":  {[]client.Object{at("db", "5"), at("web", "6")}, 1},
		"missed a creation": {[]client.Object{at("db", "5")}, 1},
		"missed a deletion": {[]client.Object{at("db", "5"), at("old", "3"), at("web", "7")}, 1},
	} {
		w := newWorld(t, at("db", "5"), at("web", "7"))
		live := &addonListCounter{Client: w.cluster}
		w.options.Addons = &server.Addons{Cache: newIdleWorld(t, c.cached...).cluster, Objects: w.cluster, Live: live, Namespace: "system", Sets: &sets{}}
		w.build()

		var report promotion.Report

		w.do(http.MethodGet, "/v1/rollouts", "").into(t, &report)

		var got []string
		for _, a := range report.Addons {
			got = append(got, a.Running)
		}

		if want := []string{"db-5", "web-7"}; !cmp.Equal(got, want) || live.lists != c.wantLists {
			t.Errorf("%s: got %v with %d full lists, want %v with %d", name, got, live.lists, want, c.wantLists)
		}
	}
}
