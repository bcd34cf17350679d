package main

import (
	"cmp"
	"slices"
)

// checkCapacity returns a violation if a proxy exceeded its capacity, or had another lease beside an exclusive
// one. It counts a lease only for the interval in which the lease certainly existed.
func checkCapacity(grants []*grant, capacity map[string]int) *violation {
	byProxy := map[string][]*grant{}
	for _, g := range grants {
		if from, to := g.alive(); from < to {
			byProxy[g.pair.proxy] = append(byProxy[g.pair.proxy], g)
		}
	}
	for proxy, all := range byProxy {
		if v := checkProxyCapacity(proxy, all, capacity[proxy]); v != nil {
			return v
		}
	}
	return nil
}

func checkProxyCapacity(proxy string, grants []*grant, capacity int) *violation {
	slices.SortFunc(grants, func(a, b *grant) int { return cmp.Compare(a.got, b.got) })
	var alive []*grant
	for _, g := range grants {
		alive = slices.DeleteFunc(alive, func(o *grant) bool {
			_, to := o.alive()
			return to <= g.got
		})
		alive = append(alive, g)
		if len(alive) > capacity {
			return violated(grantedTwice, "%s allows %d leases but had %d at %s:%s", proxy, capacity, len(alive), seconds(g.got), list(alive))
		}
		if len(alive) > 1 && slices.ContainsFunc(alive, func(o *grant) bool { return o.exclusive }) {
			return violated(grantedTwice, "%s had an exclusive lease and another at %s:%s", proxy, seconds(g.got), list(alive))
		}
	}
	return nil
}

func list[T interface{ String() string }](all []T) string {
	text := ""
	for _, one := range all {
		text += "\n  " + one.String()
	}
	return text
}
