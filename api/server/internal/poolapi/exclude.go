package poolapi

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/pools"
	"example.com/fairlead/internal/proxies/pools/proxylist"
)

// exclude changes spec.list.exclude, and limits each new exclusion to the entry of its member.
func (s Routes) exclude(ctx context.Context, pool *crawl.ProxyPool, set apiclient.PoolSettings) error {
	members := s.members(client.ObjectKeyFromObject(pool))
	before := slices.Clone(pool.Spec.List.Exclusions())
	needsEntry := func(e crawl.PoolExclusion) bool { return e.Shared && !slices.Contains(before, e) }

	if err := setExclusions(pool, members, set); err != nil || !slices.ContainsFunc(pool.Spec.List.Exclusions(), needsEntry) {
		return err
	}

	var logins corev1.SecretList
	if err := s.Client.List(ctx, &logins, client.InNamespace(pool.Namespace), client.MatchingLabels{crawl.LabelPool: pool.Name}); err != nil {
		return fmt.Errorf("read the logins of pool %s: %w", pool.Name, err)
	}

	// A short name would also exclude the siblings that a later list adds. An entry without siblings is excluded by
	// its short name, so that a new password does not bring it back.
	names := namesOf(pool, members, logins.Items)
	uses := map[string]int{}

	for _, n := range names {
		uses[n.Short]++
	}

	for i, e := range pool.Spec.List.Exclude {
		own, known := names[e.Member]

		// An excluded sibling is no longer a member. Only its exclusion shows that passwords select this user's exits.
		hadSibling := slices.ContainsFunc(before, func(old crawl.PoolExclusion) bool { return old.Group == own.Short })

		if known && needsEntry(e) && (uses[own.Short] > 1 || hadSibling) {
			pool.Spec.List.Exclude[i].Entry = own.Long
			pool.Spec.List.Exclude[i].Group = own.Short
		}
	}

	return nil
}

// namesOf returns both names of each member that has an endpoint, by its current name.
func namesOf(pool *crawl.ProxyPool, members []*crawl.Proxy, secrets []corev1.Secret) map[string]pools.Names {
	logins := map[string]map[string][]byte{}
	for i := range secrets {
		logins[secrets[i].Name] = secrets[i].Data
	}

	names := map[string]pools.Names{}

	for _, m := range members {
		if e := m.Spec.Endpoint; e != nil {
			login := logins[cmp.Or(m.Spec.AuthSecretRef, &crawl.LocalSecretRef{}).Name]
			names[m.Name] = pools.NamesOf(pool.Name, proxylist.Entry{
				Scheme: string(e.Scheme), Host: e.Host, Port: e.Port,
				Username: string(login[crawl.SecretKeyUsername]), Password: string(login[crawl.SecretKeyPassword]),
			})
		}
	}

	return names
}

// setExclusions changes spec.list.exclude. Each name in the request must identify exactly one member.
func setExclusions(pool *crawl.ProxyPool, members []*crawl.Proxy, set apiclient.PoolSettings) error {
	list := pool.Spec.List
	if list == nil && len(set.Exclude)+len(set.Include) > 0 {
		return wrong("exclude", "only the members of a list can be excluded; replace a managed proxy instead")
	}
	for _, name := range set.Include {
		found := matching(list.Exclusions(), name)
		if len(found) != 1 {
			return wrong("include", "%q matches %d exclusions; the pool excludes %s", name, len(found), cmp.Or(strings.Join(excluded(list), ", "), "nothing"))
		}

		list.Exclude = slices.DeleteFunc(list.Exclusions(), func(e crawl.PoolExclusion) bool { return e == found[0] })
		if len(list.Exclusions()) == 0 {
			list.Exclude = nil
		}
	}
	for _, name := range set.Exclude {
		// The exclusions are candidates too, so that a repeated request succeeds after the member is gone.
		all := append(candidates(pool, members), list.Exclusions()...)

		found := matching(all, name)
		if len(found) == 0 {
			found = withExit(all, members, name)
		}

		switch {
		case len(found) == 0:
			return wrong("exclude", "no member of the pool has the name or address %q; `fairlead status` lists them", name)
		case len(found) > 1:
			return wrong("exclude", "%q matches %d members, such as %s; give a member's name", name, len(found), found[0].Member)
		case !slices.Contains(list.Exclusions(), found[0]):
			list.Exclude = append(list.Exclusions(), found[0])
		}
	}
	return nil
}

// candidates returns an exclusion for each member that is not excluded yet.
func candidates(pool *crawl.ProxyPool, members []*crawl.Proxy) (all []crawl.PoolExclusion) {
	uses := map[string]int{}
	for _, e := range pool.Spec.List.Exclusions() {
		uses[e.Address]++
	}
	for _, m := range members {
		if e := m.Spec.Endpoint; e != nil && !pool.Excludes(m.Name, e.Host, e.Port) {
			address := net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
			all = append(all, crawl.PoolExclusion{Address: address, Member: m.Name})
			uses[address]++
		}
	}
	for i := range all {
		all[i].Shared = uses[all[i].Address] > 1
	}
	return all
}

// withExit returns the exclusions of the members that have an exit address.
func withExit(all []crawl.PoolExclusion, members []*crawl.Proxy, exit string) (found []crawl.PoolExclusion) {
	for _, m := range members {
		if exit != "" && m.Status.ExitIP == exit {
			found = append(found, matching(all, m.Name)...)
		}
	}

	return found
}

func matching(all []crawl.PoolExclusion, name string) []crawl.PoolExclusion {
	// `fairlead status` prints an address with its scheme.
	if _, address, ok := strings.Cut(name, "://"); ok {
		name = address
	}

	return slices.DeleteFunc(slices.Clone(all), func(e crawl.PoolExclusion) bool {
		host, _, _ := net.SplitHostPort(e.Address)
		return name == "" || !slices.Contains([]string{e.Member, e.Entry, e.Address, host}, strings.ToLower(name))
	})
}

// excluded returns a name for each exclusion that a request can use to undo it.
func excluded(list *crawl.PoolListSource) (names []string) {
	for _, e := range list.Exclusions() {
		if e.Shared {
			names = append(names, e.Member)
		} else {
			names = append(names, e.Address)
		}
	}
	return names
}
