package plan

import (
	"cmp"
	"context"

	"example.com/fairlead/internal/addons/manifest"
)

// idleHookNote is the Note of an idleHook item, and the Content of one that has no other.
const idleHookNote = "it is an Argo CD hook, which this sync does not run"

// isIdleHook reports whether t is an Argo CD hook that a stored render lists as a regular object, and that this plan must
// not run by writing it. Release 0.12.0 lists a chart's delete hooks so, and release 0.13.0 its other Jobs and Pods.
// A sync of such a render writes the latter as it was planned, but drift correction and rollbacks run no Argo CD hook.
func (s *session) isIdleHook(t *target) bool {
	return manifest.IsDeleteHook(t) || (manifest.IsArgoHook(t.Object) && (s.Applied || s.Rollback))
}

// idleHook plans such a hook. Its Content makes it healthy when it is missing. It has the hash of a regular object, so
// that an approval outlasts the upgrade of Fairlead.
func (s *session) idleHook(ctx context.Context, t *target, caveat string) Item {
	ordinary, _ := s.item(ctx, t, caveat) // a refusal does not matter without a write

	return Item{
		ID: t.id, Version: t.GroupVersionKind().Version, Action: Unchanged, UID: s.previous[t.id].UID,
		Hash: ordinary.Hash, Content: cmp.Or(ordinary.Content, idleHookNote), Note: idleHookNote,
	}
}
