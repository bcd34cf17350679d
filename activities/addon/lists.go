package addon

import (
	"cmp"
	"context"

	"example.com/fairlead/activities/events"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/wire"
)

// statusLists fills in the lists of a status: objects, hooks and plan items. It builds them from the add-on's
// stored render, plan and inventory. Each of those three is called a set. The workflow carries only the digest of
// each set, so statusLists reads the content from the set store.
type statusLists struct {
	sets storage.Sets
	old  *addons.AddonStatus
	// versions holds each object's API version, which an inventory does not record.
	versions map[manifest.ID]string
	// needed are the sets that the new status refers to. They must not be evicted from the set store.
	needed []storage.Digest
	// warnings are the Events for Secrets that the plan regenerates. There are none if the old status had the
	// same plan.
	warnings []events.Event
	// lastRender caches the render with the digest lastDigest.
	lastRender storage.Render
	lastDigest string
}

// fill fills in the lists of s. It reuses the old status's objects and plan items if the digests are unchanged and
// the old status reports no missing set.
func (l *statusLists) fill(ctx context.Context, s *addons.AddonStatus, in wire.AddonPublishInput) error {
	if err := l.fillHooks(ctx, s, in.Render); err != nil {
		return err
	}

	// A status that names no render, such as a change of health, shows the same plan as before.
	switch {
	case planHashOf(s) == "":
	case planHashOf(s) == planHashOf(l.old):
		s.Plan.ContentHash = cmp.Or(l.lastRender.Content, l.old.Plan.ContentHash)
	default:
		s.Plan.ContentHash = l.lastRender.Content
	}

	digests := in.Status.Sets
	if digests == fromStatus(l.old).Sets && len(l.old.MissingSets) == 0 {
		l.reuseOld(s)
		return nil
	}
	for _, d := range []string{digests.Plan, digests.Render, digests.Inventory, in.Render} {
		l.needed = append(l.needed, storage.Digest(d))
	}
	l.versions = map[manifest.ID]string{}
	for _, o := range l.old.Objects {
		l.versions[idOf(o)] = o.Version
	}

	if err := l.fillPlan(ctx, s, digests.Plan); err != nil {
		return err
	}
	if digests.Plan == "" && digests.Render != "" {
		if err := l.loadVersions(ctx, digests.Render); err != nil {
			return err
		}
	}

	return l.fillObjects(ctx, s, digests.Inventory)
}

// reuseOld copies the lists from the old status.
func (l *statusLists) reuseOld(s *addons.AddonStatus) {
	s.Objects, s.ObjectsTotal = l.old.Objects, l.old.ObjectsTotal
	if s.Plan == nil || l.old.Plan == nil {
		return
	}
	s.Plan.Items = l.old.Plan.Items
	s.Preview = newPreview(s.Plan)
	if l.old.Preview != nil {
		s.Preview.Items = l.old.Preview.Items
	}
}

// fillHooks lists the hooks of render d. If d is empty or not in the store, the old list is retained.
func (l *statusLists) fillHooks(ctx context.Context, s *addons.AddonStatus, d string) error {
	s.Hooks = l.old.Hooks
	if d == "" {
		return nil
	}
	r, err := l.render(ctx, d)
	switch {
	case storage.IsLost(err): // the old list still applies
		return nil
	case err != nil:
		return err
	}
	s.Hooks = nil
	for _, h := range r.Set.Hooks {
		ref := addons.HookRef{Name: cmp.Or(h.GetName(), h.GetGenerateName()), Kind: h.GetKind()}
		for _, e := range h.Events {
			ref.Events = append(ref.Events, string(e))
		}
		s.Hooks = append(s.Hooks, ref)
	}
	return nil
}

// render reads a stored render, unless the previous call read the same one.
func (l *statusLists) render(ctx context.Context, d string) (storage.Render, error) {
	if d != l.lastDigest {
		r, err := l.sets.WithRender(d).Render(ctx)
		if err != nil {
			return r, err
		}
		l.lastRender, l.lastDigest = r, d
	}
	return l.lastRender, nil
}

// fillPlan lists the changes of plan d, with their diffs.
func (l *statusLists) fillPlan(ctx context.Context, s *addons.AddonStatus, d string) error {
	if s.Plan != nil {
		s.Preview = newPreview(s.Plan)
	}
	if d == "" {
		return nil
	}

	p, err := l.sets.WithPlan(d).Plan(ctx)
	switch {
	case storage.IsLost(err):
		s.MissingSets = append(s.MissingSets, string(storage.KindPlan))
		return nil
	case err != nil:
		return err
	}
	l.needed = append(l.needed, p.Render, p.Previous)
	for _, i := range p.Items {
		l.versions[i.ID] = i.Version
		if s.Plan == nil || i.Action == plan.Unchanged || i.Action == plan.Keep {
			continue
		}
		ref := ObjectRefOf(i.ID, i.Version)
		action := addons.Action(i.Action)
		s.Plan.Items = append(s.Plan.Items, addons.PlanItem{ObjectRef: ref, Action: action, Unverified: i.Unverified, Warning: i.Warnings()})
		if len(i.Regenerated) > 0 && p.Hash != planHashOf(l.old) {
			l.warnings = append(l.warnings, regeneratedEvent(i))
		}
		if action == addons.ActionReplace {
			action = addons.ActionUpdate
		}
		s.Preview.Items = append(s.Preview.Items, addons.PreviewItem{ObjectRef: ref, Action: action, Diff: i.Diff})
	}
	return nil
}

// newPreview returns a Preview with the counts of p and no items.
func newPreview(p *addons.Plan) *addons.Preview {
	return &addons.Preview{Create: p.Create, Update: p.Update + p.Replace, Unchanged: p.Unchanged, Prune: p.Prune}
}

// loadVersions records the API versions of the objects in the applied render.
func (l *statusLists) loadVersions(ctx context.Context, d string) error {
	r, err := l.render(ctx, d)
	switch {
	case storage.IsLost(err): // the versions from the old status still apply
		return nil
	case err != nil:
		return err
	}
	for _, o := range r.Set.Objects {
		l.versions[o.ID()] = o.GroupVersionKind().Version
	}
	return nil
}

// fillObjects lists the objects of inventory d.
func (l *statusLists) fillObjects(ctx context.Context, s *addons.AddonStatus, d string) error {
	inventory, err := l.sets.WithInventory(d).Inventory(ctx)
	switch {
	case storage.IsLost(err):
		s.MissingSets = append(s.MissingSets, string(storage.KindInventory))
		return nil
	case err != nil:
		return err
	}
	s.ObjectsTotal = toInt32(len(inventory))
	for _, o := range inventory {
		s.Objects = append(s.Objects, ObjectRefOf(o.ID, l.versions[o.ID]))
	}
	return nil
}

// ObjectRefOf converts an object ID to the reference that an Addon's status uses.
func ObjectRefOf(id manifest.ID, version string) addons.ObjectRef {
	return addons.ObjectRef{Group: id.Group, Version: version, Kind: id.Kind, Namespace: id.Namespace, Name: id.Name}
}

func idOf(r addons.ObjectRef) manifest.ID {
	id := manifest.ID{Namespace: r.Namespace, Name: r.Name}
	id.Group, id.Kind = r.Group, r.Kind
	return id
}
