package watch_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/addon/watch"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestListIsSharedUntilAnAddonChanges(t *testing.T) {
	config := localtest.ControlPlane(t)
	live := localtest.Client(t, config)

	// With several namespaces, the cache wraps its informers.
	cached, err := cache.New(config, cache.Options{Scheme: live.Scheme(), DefaultNamespaces: map[string]cache.Config{"a": {}, "b": {}}})
	must(t, err)

	var deleted atomic.Value

	reader := &watch.SnapshotReader{Reader: cached, Informers: cached, Deleted: func(name string) { deleted.Store(name) }}
	if err := reader.List(t.Context(), &addons.AddonList{}, watch.Shared); err == nil {
		t.Error("List succeeded before the cache started, want an error")
	}

	var running sync.WaitGroup
	running.Go(func() { _ = cached.Start(t.Context()) }) // the lists below report a failure
	t.Cleanup(running.Wait)
	cached.WaitForCacheSync(t.Context())

	list := func(options ...client.ListOption) []addons.Addon {
		var all addons.AddonList
		must(t, reader.List(t.Context(), &all, options...))

		return all.Items
	}
	awaitPaths := func(want string) {
		eventually.Until(t, "the snapshot has the paths ["+want+"]", func() bool {
			var paths []string
			for _, a := range list(watch.Shared) {
				paths = append(paths, a.Spec.Source.Git.Path)
			}

			return strings.Join(paths, " ") == want
		})
	}
	awaitPaths("")

	shop := &addons.Addon{
		ObjectMeta: metav1.ObjectMeta{Name: "shop"},
		Spec:       addons.AddonSpec{Namespace: "shop", Source: addons.AddonSource{Git: &addons.GitSource{Repo: "https://git.example.test/shop", Path: "first"}}},
	}
	must(t, live.Create(t.Context(), shop))
	awaitPaths("first")

	first := &list(watch.Shared)[0]
	if first != &list(watch.Shared)[0] {
		t.Error("the second list was copied, want the snapshot")
	}

	if first == &list(client.UnsafeDisableDeepCopy)[0] {
		t.Error("a list without Shared is the snapshot, want a copy")
	}

	if got := list(watch.Shared, client.MatchingLabels{"team": "other"}); len(got) != 0 {
		t.Errorf("a selector matched %d Addons, want 0", len(got))
	}

	shop.Spec.Source.Git.Path = "second"
	must(t, live.Update(t.Context(), shop))
	awaitPaths("second")

	must(t, live.Delete(t.Context(), shop))
	awaitPaths("")
	eventually.Until(t, "the deletion is reported", func() bool { return deleted.Load() == "shop" })
}

func must(t *testing.T, err error) {
	t.Helper()

	if err != nil {
		t.Fatal(err)
	}
}
