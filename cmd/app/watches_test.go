package app

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/internal/proxies/pools"
	"example.com/fairlead/internal/status/attention"
)

// twoTeams is a running cache of two namespaces with a Proxy each. At first, it has no access to `leaving`.
type twoTeams struct {
	runner
	t                *testing.T
	admin            client.Client
	staying, leaving string
}

func newTwoTeams(t *testing.T) *twoTeams {
	config := localtest.ControlPlane(t)
	admin := localtest.Client(t, config)
	w := &twoTeams{t: t, admin: admin, staying: localtest.Namespace(t, admin, "staying"), leaving: localtest.Namespace(t, admin, "leaving")}
	w.manager.namespaces = []string{w.leaving, w.staying}

	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: w.staying, Name: "fairlead"}}
	w.must(admin.Create(t.Context(), account))

	for _, namespace := range w.manager.namespaces {
		name := metav1.ObjectMeta{Namespace: namespace, Name: "fairlead"}
		w.must(admin.Create(t.Context(), &crawl.Proxy{ObjectMeta: name, Spec: crawl.ProxySpec{Provider: "local"}}))
		w.must(admin.Create(t.Context(), &rbacv1.Role{ObjectMeta: name}))
		w.must(admin.Create(t.Context(), &rbacv1.RoleBinding{
			ObjectMeta: name, RoleRef: rbacv1.RoleRef{Kind: "Role", Name: name.Name},
			Subjects: []rbacv1.Subject{{Kind: "ServiceAccount", Namespace: w.staying, Name: account.Name}},
		}))
	}

	w.allow(w.staying, "*")
	w.rest = localtest.AsServiceAccount(t, admin, config, account)
	w.live = localtest.Client(t, w.rest)
	w.watches = kube.NewWatchTracker(w.live, 20*time.Millisecond, localtest.Quiet())

	mgr, err := newManager(t.Context(), w.settings, admin.Scheme(), w.live, w.watches)
	w.must(err)
	w.mgr = mgr

	var running sync.WaitGroup

	running.Go(func() { _ = mgr.GetCache().Start(t.Context()) }) // a failure shows up as a timeout
	t.Cleanup(running.Wait)
	mgr.GetCache().WaitForCacheSync(t.Context())
	w.must(mgr.GetClient().List(t.Context(), &corev1.SecretList{}))
	w.awaitServed(w.staying)

	return w
}

func (w *twoTeams) must(err error) {
	w.t.Helper()

	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *twoTeams) allow(namespace, resource string) {
	w.must(w.admin.Update(w.t.Context(), &rbacv1.Role{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "fairlead"},
		Rules:      []rbacv1.PolicyRule{{APIGroups: []string{"*"}, Resources: []string{resource}, Verbs: []string{"list", "watch"}}},
	}))
}

func (w *twoTeams) awaitServed(want ...string) {
	w.t.Helper()
	eventually.Until(w.t, "the cache lists the Proxies of "+strings.Join(want, " and "), func() bool {
		var list crawl.ProxyList

		w.watches.Check(w.t.Context())
		w.must(w.mgr.GetClient().List(w.t.Context(), &list))

		var got []string
		for _, p := range list.Items {
			got = append(got, p.Namespace)
		}

		slices.Sort(got)

		return slices.Equal(got, want)
	})
}

func TestAForbiddenNamespaceIsUnknownUntilAccessReturns(t *testing.T) {
	w := newTwoTeams(t)
	key := client.ObjectKey{Namespace: w.leaving, Name: "fairlead"}
	wantUnknown := func() {
		t.Helper()

		getErr := w.mgr.GetClient().Get(t.Context(), key, &crawl.Proxy{})

		listErr := w.mgr.GetClient().List(t.Context(), &crawl.ProxyList{}, client.InNamespace(w.leaving))
		if !apierrors.IsForbidden(getErr) || !apierrors.IsForbidden(listErr) {
			t.Errorf("get: %v; list: %v; want both Forbidden", getErr, listErr)
		}
	}

	wantUnknown()
	w.allow(w.leaving, "*")
	w.awaitServed(w.leaving, w.staying)

	// The open watch on Secrets outlives this change.
	w.allow(w.leaving, "proxies")
	w.awaitServed(w.staying)
	wantUnknown()
	w.must(w.mgr.GetCache().Get(t.Context(), key, &crawl.Proxy{})) // so no handler saw a deletion

	w.allow(w.leaving, "*")
	w.awaitServed(w.leaving, w.staying)
}

func TestLiveListsSkipAForbiddenNamespace(t *testing.T) {
	w := newTwoTeams(t)
	w.must(w.checkListable(t.Context(), &crawl.ProxyPoolList{}))

	_, err := pools.Visible(t.Context(), w.live, w.manager.namespaces, func(string) bool { return true })
	w.must(err)

	_, err = pools.Visible(t.Context(), w.live, w.manager.namespaces, func(namespace string) bool { return namespace == w.leaving })
	if !apierrors.IsForbidden(err) {
		t.Errorf("the pools of the forbidden namespace alone: error %v, want Forbidden", err)
	}

	seen, _ := w.observedObjects().Observe(t.Context(), time.Now())
	for namespace, want := range map[string]bool{w.staying: true, w.leaving: false} {
		if got := seen.Deleted(attention.Subject{Kind: attention.KindPool, Namespace: namespace, Name: "former"}); got != want {
			t.Errorf("an unlisted pool in %s counts as deleted: %t, want %t", namespace, got, want)
		}
	}
}

func TestStatusNamesLostNamespacesAndStoppedWatches(t *testing.T) {
	w := newTwoTeams(t)
	_, err := w.mgr.GetCache().GetInformer(t.Context(), &addons.Addon{}, cache.BlockUntilSynced(false))
	w.must(err)
	eventually.Until(t, "the forbidden watch on Addons counts as stopped", func() bool {
		w.watches.Check(t.Context())

		return w.watches.Stopped() != nil
	})

	leases := []client.ObjectKey{{Namespace: w.staying, Name: "workers"}}
	w.must((&attention.Heartbeat{Client: w.admin, Leases: leases, Watches: w.watches, Now: time.Now}).Beat(t.Context()))

	checker := attention.ComponentChecker{
		Client: w.admin, Leases: map[string][]client.ObjectKey{attention.Workers: leases}, Watches: w.watches, Now: time.Now,
		Temporal: func(context.Context) error { return nil },
	}
	seen := attention.NewObservation()
	seen.AddComponents(checker.Components(t.Context()))

	for name, want := range map[string]string{attention.Workers: "watch addons", attention.APIWatches: "watch addons", attention.Namespaces: w.leaving} {
		if f := seen.Findings[attention.Subject{Kind: attention.KindComponent, Name: name}][0]; !f.Active || f.Silent || !strings.Contains(f.Message, want) {
			t.Errorf("%s: %+v, want an alert that names %q", name, f, want)
		}
	}
}
