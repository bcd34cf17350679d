package tokenstore

import (
	"slices"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/access"
)

// tokenChange identifies a change by the token's name and the message of its timeline entry.
type tokenChange struct{ name, message string }

const tokenAdded, tokenChanged, tokenRevoked = "added", "changed", "revoked"

// RecordChanges adds to the timeline how access differs between two versions of the tokens file.
func (t *Store) RecordChanges(before, after *Set, timeline func(api.Activity)) {
	record := func(name, message string) {
		if _, done := t.recorded.LoadAndDelete(tokenChange{name, message}); done {
			return
		}
		timeline(api.Activity{Action: api.ActionEdit, Kind: "Token", Name: name, Who: "tokens file", Message: message})
	}
	previous := make(map[string]*entry, len(before.entries))
	for i := range before.entries {
		e := &before.entries[i]
		previous[e.Name] = e
		if after.byName[e.Name] == nil {
			record(e.Name, tokenRevoked)
		}
	}
	for i := range after.entries {
		e := &after.entries[i]
		message := e.changeFrom(previous[e.Name])
		if _, byRoute := t.recorded.Load(tokenChange{e.Name, tokenChanged}); message != "" && !byRoute {
			record(e.Name, message)
		}
	}
}

// changeFrom describes how the entry's access differs from that of old, which may be nil. It returns "" if it is the same.
func (e *entry) changeFrom(old *entry) string {
	switch {
	case old == nil:
		return tokenAdded
	case e.hash != old.hash:
		return "replaced; the previous token is revoked"
	case !slices.Equal(slices.Sorted(slices.Values(e.Scopes)), slices.Sorted(slices.Values(old.Scopes))):
		return "scopes changed"
	case !e.Namespaces(access.ScopeCrawler).Equal(old.Namespaces(access.ScopeCrawler)):
		return "namespaces changed"
	}
	return ""
}
