package look

import (
	"context"
	"encoding/base64"
	"maps"
	"slices"
	"strings"

	"example.com/fairlead/activities/addon/harm"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/plan"
	"example.com/fairlead/activities/addon/render"
)

// This file finds the generated values, such as passwords, that a plan would lose although its render retains what it can.

// dropRetainedKeys removes from each item's Regenerated the keys in which only the text around a generated value changes.
func (p *planning) dropRetainedKeys(context.Context) error {
	next := p.rendered.Render
	if next.Patterns == nil || next.Uncertain != "" || p.out.Rollback.Revision > 0 {
		return nil
	}

	values := secretValues(next.Set)

	for i, item := range p.out.Plan.Items {
		p.out.Plan.Items[i].Regenerated = slices.DeleteFunc(item.Regenerated, func(key string) bool {
			place := placeOfKey(item.ID, key)

			return values[place].generated && !slices.Contains(next.Lost, place) && !p.isInflated(item.ID)
		})
	}

	return nil
}

// unretainedValues returns a finding if item replaces a generated value because its render made no attempt to retain it.
func (p *planning) unretainedValues(item plan.Item) []harm.Finding {
	if len(item.Regenerated) == 0 {
		return nil
	}

	next := p.rendered.Render
	values := secretValues(next.Set)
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

	return []harm.Finding{{Kind: harm.LostGeneratedValue, Place: place, Message: "the generated value of " + place + problem}}
}

// isInflated reports whether an object with generated values comes from the helmCharts of a kustomization, and not from the
// add-on's own chart, which retains them.
func (p *planning) isInflated(id manifest.ID) bool {
	next := p.rendered.Render

	return len(next.Set.Inflated) > 0 && slices.ContainsFunc(next.Set.Objects, func(o manifest.Object) bool {
		return o.ID() == id && (o.Folder || next.Release.Revision == 0)
	})
}

// protectGenerated adds a finding to the prune of a Secret with a generated value, if a claim of the add-on remains. The data in
// that claim may need the value when its workload returns.
func (p *planning) protectGenerated(ctx context.Context) error {
	items := p.out.Plan.Items
	before := secretValues(p.before.applied.Set)
	dropped := onlyGeneratedIn(before, secretValues(p.rendered.Set))

	isLost := func(item plan.Item) bool {
		return item.Action == plan.Prune && slices.ContainsFunc(dropped, func(place string) bool { return before[place].secret == item.ID })
	}
	if !slices.ContainsFunc(items, isLost) {
		return nil
	}

	claimRemains, err := p.claims().AddToRemoval(ctx, &plan.Plan{Items: slices.Clone(items)}, p.addon.Name, objectsAndHooks(p.before.applied.Set))

	for i, item := range items {
		if claimRemains && isLost(item) {
			items[i].Findings = append(item.Findings, harm.Finding{Kind: harm.LostGeneratedValue, Place: item.ID.String(), Message: "pruning " + item.ID.String() +
				" deletes a generated value that a remaining claim may need: annotate the Secret with helm.sh/resource-policy=keep, or approve the plan"})
		}
	}

	return err
}

// movedValues returns a finding if next drops a generated value of running, and generates another under a new key or in a
// new Secret. A chart that renames a key does that, and nothing records that the two belong together.
func movedValues(running, next manifest.Set) []harm.Finding {
	before := secretValues(running)
	after := secretValues(next)

	dropped := onlyGeneratedIn(before, after)
	added := onlyGeneratedIn(after, before)

	if len(dropped) == 0 || len(added) == 0 {
		return nil
	}

	place := joinLimited(dropped, ", ", maxHarm/4)

	return []harm.Finding{{Kind: harm.LostGeneratedValue, Place: place, Message: "the generated value of " + place + " is dropped, and the new " +
		joinLimited(added, ", ", maxHarm/4) + " may take its place; set the running value in the values, or check that nothing depends on it and approve"}}
}

// secretValue is the value of a key in a Secret, in base64.
type secretValue struct {
	secret    manifest.ID
	data      string
	generated bool
}

// secretValues returns the values in the Secrets of a render, by place. A certificate or its key does not count as generated,
// because an upgrade renews it anyway.
func secretValues(set manifest.Set) map[string]secretValue {
	values := map[string]secretValue{}

	for _, o := range set.Objects {
		if o.GetKind() != "Secret" {
			continue
		}

		data, _ := o.Object["data"].(map[string]any)
		for key, value := range data {
			encoded, _ := value.(string)
			plain, _ := base64.StdEncoding.DecodeString(encoded) // the dry run reports an invalid value
			isPEM := strings.HasPrefix(string(plain), "-----BEGIN ")

			values[placeOfKey(o.ID(), key)] = secretValue{secret: o.ID(), data: encoded, generated: !isPEM && slices.Contains(strings.Split(o.Generated, ","), key)}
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
