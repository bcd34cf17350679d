package app

import (
	"context"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestCacheDropsManagedFields(t *testing.T) {
	config := localtest.ControlPlane(t)
	live := localtest.Client(t, config)
	scheme, err := kube.Scheme()
	if err != nil {
		t.Fatal(err)
	}

	mgr, err := newManager(t.Context(), settings{rest: config}, scheme, live, kube.NewWatchTracker(live, kube.WatchCheckInterval, localtest.Quiet()))
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = mgr.GetCache().Start(t.Context()) }() // a failure shows up as a timeout below
	for kind, o := range map[string]client.Object{
		"Proxy": &crawl.Proxy{
			ObjectMeta: metav1.ObjectMeta{Namespace: localtest.Namespace(t, live, "cached"), Name: "p"},
			Spec:       crawl.ProxySpec{Provider: "local"},
		},
		"Addon": &addons.Addon{
			ObjectMeta: metav1.ObjectMeta{Name: "cached"},
			Spec: addons.AddonSpec{Namespace: "default", Source: addons.AddonSource{
				Helm: &addons.HelmSource{Repo: "https://charts.example.com", Chart: "a", Version: "1.0.0"},
			}},
		},
	} {
		t.Run(kind, func(t *testing.T) {
			if err := live.Create(t.Context(), o); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				if err := live.Delete(context.WithoutCancel(t.Context()), o); err != nil {
					t.Error(err)
				}
			})
			if len(o.GetManagedFields()) == 0 {
				t.Fatal("the API server returned no managedFields")
			}
			eventually.Until(t, "the object is in the cache", func() bool {
				return mgr.GetClient().Get(t.Context(), client.ObjectKeyFromObject(o), o) == nil
			})
			if fields := o.GetManagedFields(); len(fields) != 0 {
				t.Errorf("it is in the cache with %v", fields)
			}
		})
	}
}
