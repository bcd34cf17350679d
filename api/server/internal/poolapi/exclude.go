package poolapi

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	apiclient "example.com/fairlead/api/client"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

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
		return name == "" || !slices.Contains([]string{e.Member, e.Address, host}, strings.ToLower(name))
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
