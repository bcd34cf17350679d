package preview

import (
	"context"
	"encoding/base64"
	"maps"
	"slices"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
)

// This file finds the generated values, such as passwords, that a plan would lose although its render retains what it can.

// claimMayNeed is the note of a Secret that a plan retains for a claim.
const claimMayNeed = "a retained claim may need its generated values"

// dropRetainedKeys removes from each item's Regenerated the keys in which only the text around a generated value changes.
func (p *planning) dropRetainedKeys(context.Context) error {
	next := p.rendered.Render
	if next.Patterns == nil || next.Uncertain != "" || p.out.Rollback.Revision > 0 {
		return nil
	}

	values := secretValues(next.Set.Objects)

	for i, item := range p.out.Plan.Items {
		p.out.Plan.Items[i].Regenerated = slices.DeleteFunc(item.Regenerated, func(key string) bool {
			place := placeOfKey(item.ID, key)

			return values[place].generated && !slices.Contains(next.Lost, place) && !p.isInflated(item.ID)
		})
	}

	return nil
}

// unretainedValues returns a finding if item replaces a generated value because its render made no attempt to retain it.
func (p *planning) unretainedValues(item plan.Item) []harmgate.Finding {
	if len(item.Regenerated) == 0 {
		return nil
	}

	next := p.rendered.Render
	values := secretValues(next.Set.Objects)
	place := strings.Join(item.Regenerated, ", ") + " of " + item.ID.String()

	var problem string

	switch {
	case p.isInflated(item.ID):
		problem = " cannot be retained in a kustomization's helmCharts: set it in the values, list it in ignoreDifferences, or approve to replace it"
	case next.Patterns != nil, p.out.Rollback.Revision > 0, p.isRunning(next):
		return nil
	case slices.ContainsFunc(item.Regenerated, func(key string) bool { return values[placeOfKey(item.ID, key)].generated }):
		problem = " is not retained, because an earlier Fairlead version made this plan: edit any value to get a plan that retains it, or approve to replace it"
	default:
		return nil
	}

	return []harmgate.Finding{{Kind: harmgate.LostGeneratedValue, Place: place, Message: "the generated value of " + place + problem}}
}

// isInflated reports whether an object with generated values comes from the helmCharts of a kustomization, and not from the
// add-on's own chart, which retains them.
func (p *planning) isInflated(id manifest.ID) bool {
	next := p.rendered.Render

	return len(next.Set.Inflated) > 0 && slices.ContainsFunc(next.Set.Objects, func(o manifest.Object) bool {
		return o.ID() == id && (o.Folder || next.Release.Revision == 0)
	})
}

// protectGenerated sets p.droppedValues if the plan drops a generated value that may still be needed. It is needed if a claim of
// the add-on remains, or if another value is generated, as when a chart renames a key. An automatic rollback cannot ask, so it
// retains the Secret instead of pruning it.
func (p *planning) protectGenerated(ctx context.Context) error {
	out := p.out
	running := p.writtenObjects()
	before := p.retainedValues()
	maps.Copy(before, secretValues(running))

	after := secretValues(objectsAndHooks(out.Render.Set))
	dropped := onlyGeneratedIn(before, after)
	recordGenerated(out.Plan, dropped, before)

	// The release still uses the values of a needed Secret, so no other value takes their place.
	needed := plan.SelectObjects(out.Plan, func(item plan.Item) bool { return item.Needed })
	dropped = slices.DeleteFunc(dropped, func(place string) bool { return needed[before[place].secret] })

	// A Secret that the plan leaves alone still has its values.
	deleted := slices.DeleteFunc(slices.Clone(dropped), func(place string) bool { return !writes(out.Plan, before[place].secret) })

	added := onlyGeneratedIn(after, before)

	p.droppedValues = p.movedValues(deleted, dropped, added)
	deleted = append(deleted, p.undoneValues(ctx, added, after)...)

	if len(deleted) == 0 || p.droppedValues != "" {
		return nil
	}

	claimRemains, err := p.claims().AddToRemoval(ctx, &plan.Plan{Items: slices.Clone(out.Plan.Items)}, p.addon.Name, running)
	if !claimRemains || err != nil {
		return err
	}

	if !out.Rollback.Automatic {
		p.droppedValues = "the generated value of " + joinLimited(deleted, ", ", maxHarm/2) +
			" is lost, although a remaining claim may need it; save the value, or check that nothing depends on it, and approve"

		return nil
	}

	for _, item := range slices.Clone(out.Plan.Items) {
		isDeleted := func(place string) bool { return before[place].secret == item.ID }
		if (item.Action == plan.Prune || item.Undecided) && slices.ContainsFunc(deleted, isDeleted) {
			out.Plan.Put(plan.Item{ID: item.ID, Version: item.Version, UID: item.UID, Hash: item.Hash, Action: plan.Keep, Note: claimMayNeed, Generated: item.Generated})
		}
	}

	return nil
}

// retainedValues returns the generated values in the Secrets that earlier syncs have retained, unless their prune is approved.
// The inventory has no data, so the place stands in for it.
func (p *planning) retainedValues() map[string]secretValue {
	values := map[string]secretValue{}

	for _, o := range p.before.inventory {
		if o.Generated == "" || o.Retired && writes(p.out.Plan, o.ID) {
			continue
		}

		for key := range strings.SplitSeq(o.Generated, ",") {
			place := placeOfKey(o.ID, key)
			values[place] = secretValue{secret: o.ID, key: key, data: place, generated: true}
		}
	}

	return values
}

// recordGenerated sets Item.Generated for the Secrets that are no longer rendered, so that a later prune knows what it deletes.
func recordGenerated(p *plan.Plan, dropped []string, values map[string]secretValue) {
	keys := map[manifest.ID][]string{}
	for _, place := range dropped {
		keys[values[place].secret] = append(keys[values[place].secret], values[place].key)
	}

	for i, item := range p.Items {
		if item.Action == plan.Keep || item.Action == plan.Prune {
			p.Items[i].Generated = strings.Join(keys[item.ID], ",")
		}
	}
}

// writtenObjects returns the objects and hooks that the applied release, or an unfinished sync, may have written.
func (p *planning) writtenObjects() (objects []manifest.Object) {
	s := &p.addon.Status

	// The failed upgrade no longer counts as running once its rollback has begun.
	renders := p.runningRenders()
	if p.out.Rollback.Automatic {
		renders = p.before.renders
	}

	for _, k := range renders {
		if k.Content != s.AppliedHash && !p.out.Rollback.Automatic && !s.Sync.Writing && !s.Sync.Applied {
			k.Set.Objects = nil
		}

		objects = append(objects, objectsAndHooks(k.Set)...)
	}

	return objects
}

// undoneValues returns those of the added places in which the upgrade that was rolled back had generated another value. The
// rollback has removed that key from a Secret that remains.
func (p *planning) undoneValues(ctx context.Context, added []string, values map[string]secretValue) []string {
	releases := p.addon.Status.Releases
	if len(added) == 0 || len(releases) < 2 || p.out.Lifecycle != Upgrade || p.isRunning(p.out.Render) {
		return nil
	}

	failed := releases[len(releases)-2]
	if failed.Outcome != addons.OutcomeFailed || releases[len(releases)-1].Outcome != addons.OutcomeSucceeded {
		return nil
	}

	undone, _ := p.Store.Render(ctx, p.addon.Name, storage.Digest(failed.Render)) // an unreadable render has no objects
	old := secretValues(undone.Set.Objects)

	return slices.DeleteFunc(slices.Clone(added), func(place string) bool { return !old[place].generated || old[place].data == values[place].data })
}

// writes reports whether p changes or deletes an object, or runs it as a hook.
func writes(p *plan.Plan, id manifest.ID) bool {
	return slices.ContainsFunc(p.Hooks, func(h plan.Hook) bool { return h.ID == id }) ||
		slices.ContainsFunc(p.Items, func(item plan.Item) bool { return item.ID == id && (writeVerb(item) != "" || item.Undecided) })
}

// movedValues returns a message if an added value may take the place of a dropped one. Nothing records that the two belong
// together. Of the values in hooks, only those in deleted count, because a chart may render a hook only for its install.
func (p *planning) movedValues(deleted, dropped, added []string) string {
	ordinary := secretValues(p.before.applied.Set.Objects)
	dropped = slices.DeleteFunc(dropped, func(place string) bool { return !ordinary[place].generated && !slices.Contains(deleted, place) })

	// A release under another name is another installation, and a rollback restores values that have run before.
	if len(dropped) == 0 || len(added) == 0 || p.out.Lifecycle != Upgrade || renamed(p.before.applied, p.out.Render) || p.isRunning(p.out.Render) {
		return ""
	}

	return "the generated value of " + joinLimited(dropped, ", ", maxHarm/4) + " is dropped, and the new " + joinLimited(added, ", ", maxHarm/4) +
		" may take its place; set the running value in the values, or check that nothing depends on it and approve"
}

// secretValue is the value of a key in a Secret, in base64.
type secretValue struct {
	secret    manifest.ID
	key, data string
	generated bool
}

// secretValues returns the values in the Secrets among objects, by place. A certificate or its key does not count as generated,
// because an upgrade renews it anyway.
func secretValues(objects []manifest.Object) map[string]secretValue {
	values := map[string]secretValue{}

	for _, o := range objects {
		if o.GetKind() != "Secret" {
			continue
		}

		data, _ := o.Object["data"].(map[string]any)
		for key, value := range data {
			encoded, _ := value.(string)
			plain, _ := base64.StdEncoding.DecodeString(encoded) // the dry run reports an invalid value
			isPEM := strings.HasPrefix(string(plain), "-----BEGIN ")

			values[placeOfKey(o.ID(), key)] = secretValue{secret: o.ID(), key: key, data: encoded, generated: !isPEM && slices.Contains(strings.Split(o.Generated, ","), key)}
		}
	}

	return values
}

func placeOfKey(secret manifest.ID, key string) string {
	return render.Path{Object: secret, Fields: []string{"data", key}}.String()
}

// onlyGeneratedIn returns the places of the generated values for which others has neither the place nor the value.
func onlyGeneratedIn(values, others map[string]secretValue) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(values)), func(place string) bool {
		_, hasPlace := others[place]
		hasValue := func(other secretValue) bool { return other.data == values[place].data }

		return !values[place].generated || hasPlace || slices.ContainsFunc(slices.Collect(maps.Values(others)), hasValue)
	})
}
