package slots

import (
	"fmt"
	"slices"

	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/recent"
	"example.com/fairlead/internal/proxies/attributes"
)

// The methods below require b.mu.

// setNamespaces records the namespaces that the API reported for an account's token. If they changed, it moves the
// account to their feed and drops its slots on other proxies.
func (b *Broker) setNamespaces(a *account, namespaces access.Namespaces) {
	if a.feed != nil && a.feed.namespaces.Equal(namespaces) {
		return
	}
	a.feed = b.followFeed(namespaces)
	a.selections = recent.Map[string, *Selection]{Limit: maxRings}
	for s := range a.slots {
		if !namespaces.HasKey(s.Proxy.Name) {
			s.lose()
		}
	}
}

// followFeed returns the feed of the given namespaces, and starts it unless it is running.
func (b *Broker) followFeed(namespaces access.Namespaces) *feed {
	if i := slices.IndexFunc(b.feeds, func(f *feed) bool { return f.namespaces.Equal(namespaces) }); i >= 0 {
		return b.feeds[i]
	}
	f := &feed{namespaces: namespaces, synced: make(chan struct{})}
	b.feeds = append(b.feeds, f)
	b.tasks.Go(func() { b.poll(f) })
	return f
}

// confine limits s to the account's namespaces, and excludes the pools that have reached their byte limit. The result
// has its own key, so that each team rotates through its own proxies. The API applies the same limits to every order.
func (a *account) confine(s *Selection) *Selection {
	if a.feed.namespaces == nil && len(a.exhaustedPools) == 0 {
		return s
	}
	confined, ok := a.selections.Get(s.key)
	if !ok {
		confined = new(*s)
		confined.selector = attributes.Confine(s.WithoutPools(a.exhaustedPools).Selector(), a.feed.namespaces)
		confined.key = fmt.Sprintf("%s%q%q", s.key, a.feed.namespaces, a.exhaustedPools)
		a.selections.Set(s.key, confined)
	}
	return confined
}

func (s *Selection) matches(p *proxy) bool {
	return attributes.Matches(access.NamespaceOf(p.Name), s.selector, p.Attributes, p.Placeholders)
}
