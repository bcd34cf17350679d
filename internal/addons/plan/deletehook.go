package plan

import (
	"cmp"
	"context"
)

// deleteHookNote is the Note of a deleteHook item, and the Content of one that has no other.
const deleteHookNote = "it is a delete hook, which runs at the uninstall"

// deleteHook plans an Argo CD delete hook that a stored render lists as an ordinary object, as those of release 0.12.0
// do. No sync writes it, and its Content makes it healthy when it is missing. It has the hash of an ordinary object, so
// that an approval outlasts the upgrade of Fairlead.
func (s *session) deleteHook(ctx context.Context, t *target, caveat string) Item {
	ordinary, _ := s.item(ctx, t, caveat) // a refusal does not matter without a write

	return Item{
		ID: t.id, Version: t.GroupVersionKind().Version, Action: Unchanged, UID: s.previous[t.id].UID,
		Hash: ordinary.Hash, Content: cmp.Or(ordinary.Content, deleteHookNote), Note: deleteHookNote,
	}
}
