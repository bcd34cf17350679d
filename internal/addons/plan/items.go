package plan

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/manifest"
)

// items plans each rendered object. It plans the CRDs first, to find out which of them change. The dry run of a
// custom resource is unreliable if the same plan changes its CRD.
func (s *session) items(ctx context.Context) ([]Item, error) {
	items := make([]Item, len(s.targets))
	changed := map[manifest.ID]bool{}
	err := s.each(ctx, func(ctx context.Context, i int) (err error) {
		if t := s.targets[i]; manifest.IsDefinition(t.id.GroupKind) {
			items[i], err = s.itemOrFailure(ctx, t, "")
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, item := range items {
		if item.Action != "" && item.Action != Unchanged {
			changed[item.ID] = true
		}
	}
	err = s.each(ctx, func(ctx context.Context, i int) (err error) {
		t := s.targets[i]
		if manifest.IsDefinition(t.id.GroupKind) {
			return nil
		}
		caveat := ""
		if definition, ok := s.index.definition(t.id.GroupKind); ok && changed[definition] {
			caveat = definition.String() + " changes in the same plan"
		}
		items[i], err = s.itemOrFailure(ctx, t, caveat)
		return err
	})
	return items, err
}

// item plans one object. caveat, if set, explains why the API server may respond differently when the object is
// actually applied.
func (s *session) item(ctx context.Context, t *target, caveat string) (Item, error) {
	s.loadDefaults(ctx, t)

	if t.drops == nil {
		drops, err := s.withoutCoOwned(ctx, t, s.fieldsToDrop(t).Union(s.kubectlFieldsToDrop(t)))
		if err != nil {
			return Item{}, err
		}
		t.drops = s.withAKSDrops(t, drops)
	}
	f, err := s.simulate(ctx, t, caveat)
	if err != nil {
		return Item{}, err
	}

	added := strings.Trim(s.addedByHand(t, f.planned)+", "+s.leftAloneWarning(t), ", ")
	item := Item{
		ID: t.id, Version: t.GroupVersionKind().Version, Added: added,
		Immutable: slices.Concat(f.immutable, s.fixedNames(t)), Unverified: f.unverified, Shared: t.Shared, Manager: t.manager, Content: s.jobContent(t),
		Warning: s.warning(t, added), Rewrites: t.rewrite != nil || len(t.duplicates()) > 0,
		After: f.after, Drops: encodeFields(t.drops), Bundled: t.CRD && manifest.IsDefinition(t.id.GroupKind), Deferred: t.deferred,
	}
	switch {
	case t.live == nil && s.hasRun(item):
		return s.finishedJob(item, t), nil
	case t.live == nil:
		return s.creation(item, t, f.planned), nil
	}

	if lists := s.expandRules(t).lists; len(lists) > 0 {
		item.Lists = lists
	}

	ignored := append(s.ignored(t), s.toolLabels(t)...)
	item.UID, item.ResourceVersion = t.live.GetUID(), t.live.GetResourceVersion()
	live, planned := normalize(t.live.Object, ignored), normalize(f.planned, ignored)
	changes := compare(live, planned)
	result := &unstructured.Unstructured{Object: f.planned}

	// A difference in a field that is not the add-on's is no reason to write.
	own := planned
	if len(changes) > 0 && f.confirmed {
		own = normalize(s.countedResult(t, result).Object, ignored)
		changes = compare(live, own)
	}

	t.changes = changes
	item.Action = actionOn(f, changes)
	if item.Action != Unchanged {
		item.Diff = s.diff(t.id, live, planned)
		item.Findings = s.lostValues(t)

		if s.Applied {
			item.Drift = s.mask.Leaf(cmp.Or(changedBy(t.live, result), firstChange(changes)))
			s.noteContested(&item, t, live, firstDifference(live, own, cmp.Or(ownFields(t, result), allFields(result))))
		} else {
			item.Regenerated = regenerated(t, changes)
			s.noteContested(&item, t, live, firstDifference(live, own, fieldsOf(t.live, t.isOtherManager)))
		}
		if item.Approval, err = s.crdApprovalReason(ctx, t, f.planned); err != nil {
			return Item{}, err
		}
	}
	if err := s.checkOwnership(ctx, &item, t); err != nil {
		return Item{}, err
	}

	if err := s.checkCoOwners(ctx, &item, t, result); err != nil {
		return Item{}, err
	}

	item.Forced = s.isForced(item, t)
	item.Hash = s.itemHash(item, s.desired(t), changes)

	if len(s.Published) > 0 {
		t.formerHash = s.formerHash(item, t, f)
	}

	return item, nil
}

// creation completes the item for an object that does not exist.
func (s *session) creation(item Item, t *target, planned map[string]any) Item {
	item.Action = Create
	item.Diff = s.diff(t.id, nil, normalize(planned, nil))
	item.Hash = s.itemHash(item, s.desired(t), nil)
	return item
}

// desired returns the normalized render of t. Ignored fields are removed, unless the object is new.
func (s *session) desired(t *target) map[string]any {
	if t.live == nil {
		return normalize(t.Object.Object, nil)
	}
	return normalize(t.Object.Object, s.ignored(t))
}

func actionOn(f forecast, changes []change) Action {
	switch {
	case len(f.immutable) > 0:
		return Replace
	case len(changes) == 0:
		return Unchanged
	}
	return Update
}

// hooks returns the hooks that the sync would run, in execution order.
func (s *session) hooks() []Hook {
	var out []Hook
	for _, h := range s.Set.Hooks {
		events := slices.Clone(h.Events)
		out = append(out, Hook{ID: h.ID(), Events: events, Weight: h.Weight, Hash: s.hookHash(h)})
	}
	return out
}

func firstChange(changes []change) string {
	if len(changes) == 0 {
		return ""
	}
	return changes[0].Path + " changed"
}

// regenerated lists the keys of a Secret that the chart generates at random and whose live value the plan would
// overwrite.
func regenerated(t *target, changes []change) []string {
	var keys []string
	for _, c := range changes {
		if key, ok := strings.CutPrefix(c.Path, "/data/"); ok && c.Live != nil && slices.Contains(strings.Split(t.Generated, ","), key) {
			keys = append(keys, key)
		}
	}
	return keys
}
