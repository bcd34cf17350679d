package poolapi

import (
	"errors"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/pools"
	"example.com/fairlead/internal/proxies/pools/proxylist"
)

func TestExclusionNamesTheEntryOfAMemberWithSiblings(t *testing.T) {
	t.Parallel()

	pool := &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Name: "p"}, Spec: crawl.ProxyPoolSpec{List: &crawl.PoolListSource{}}}
	fleet := &direct{}
	cluster := fake.NewClientBuilder()

	names := func(user, password string) pools.Names {
		return pools.NamesOf("p", proxylist.Entry{Scheme: "http", Host: "a.example", Port: 80, Username: user, Password: password})
	}
	ann := names("ann", "1")
	bob := names("bob", "1")

	for _, m := range []struct{ name, user, password string }{{ann.Short, "ann", "1"}, {names("ann", "2").Long, "ann", "2"}, {bob.Short, "bob", "1"}} {
		id := metav1.ObjectMeta{Name: m.name, Labels: map[string]string{crawl.LabelPool: "p"}}
		cluster.WithObjects(&corev1.Secret{ObjectMeta: id, Data: map[string][]byte{
			crawl.SecretKeyUsername: []byte(m.user), crawl.SecretKeyPassword: []byte(m.password),
		}})

		fleet.members = append(fleet.members, &crawl.Proxy{ObjectMeta: id, Spec: crawl.ProxySpec{
			Endpoint: &crawl.Endpoint{Scheme: "http", Host: "a.example", Port: 80}, AuthSecretRef: &crawl.LocalSecretRef{Name: m.name},
		}})
	}

	routes := Routes{Client: cluster.Build(), Fleet: fleet}
	both := []string{ann.Short, bob.Short}
	want := []crawl.PoolExclusion{
		{Address: "a.example:80", Member: ann.Short, Entry: ann.Long, Group: ann.Short, Shared: true},
		{Address: "a.example:80", Member: bob.Short, Shared: true},
	}

	for range 2 {
		err := routes.exclude(t.Context(), pool, apiclient.PoolSettings{Exclude: both})
		if got := pool.Spec.List.Exclude; err != nil || !slices.Equal(got, want) {
			t.Errorf("exclusions = %+v, %v; want %+v", got, err, want)
		}
	}

	if err := routes.exclude(t.Context(), pool, apiclient.PoolSettings{Include: both}); err != nil || pool.Spec.List.Exclude != nil {
		t.Errorf("exclusions after including both = %+v, %v; want none", pool.Spec.List.Exclude, err)
	}

	// The sibling is excluded first, and has left the pool when the other is. It must be able to return alone.
	sibling := names("ann", "2")
	excludeErr := routes.exclude(t.Context(), pool, apiclient.PoolSettings{Exclude: []string{sibling.Long}})
	fleet.members = slices.Delete(fleet.members, 1, 2)

	err := errors.Join(excludeErr, routes.exclude(t.Context(), pool, apiclient.PoolSettings{Exclude: []string{ann.Short}}),
		routes.exclude(t.Context(), pool, apiclient.PoolSettings{Include: []string{sibling.Long}}))
	if got := pool.Spec.List.Exclude; err != nil || !slices.Equal(got, want[:1]) {
		t.Errorf("exclusions after including the sibling = %+v, %v; want %+v", got, err, want[:1])
	}

	// Another user at that address has no sibling, so a new password must not bring its entry back.
	err = routes.exclude(t.Context(), pool, apiclient.PoolSettings{Exclude: []string{bob.Short}})
	if got := pool.Spec.List.Exclude; err != nil || !slices.Equal(got, want) {
		t.Errorf("exclusions after excluding another user = %+v, %v; want %+v", got, err, want)
	}
}
