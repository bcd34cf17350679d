package look

import (
	"slices"

	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/plan"
)

// retiredNote is the plan's note on a retired object: one whose prune is postponed until a rollout finishes.
const retiredNote = "old pods may still use it; it is pruned once the add-on is healthy"

// Retire postpones the prune of the ConfigMaps and Secrets that the previous render's workloads refer to, because
// old pods cannot restart without them. References from a workload that is itself being pruned do not count.
func Retire(p *plan.Plan, previous manifest.Set) { postpone(p, inUse(p, previous)) }

// HasRetired reports whether some prunes wait for a rollout.
func HasRetired(inventory kept.Inventory) bool {
	return slices.ContainsFunc(inventory, func(o plan.Owned) bool { return o.Retired })
}

// retireAgain postpones the prunes of p that applying the plan begun has postponed. Any other prune has not been approved.
func retireAgain(p, begun *plan.Plan, previous manifest.Set) {
	used := inUse(begun, previous)
	ids := map[manifest.ID]bool{}

	for _, item := range begun.Items {
		ids[item.ID] = item.Note == retiredNote || item.Action == plan.Prune && used[item.ID]
	}

	postpone(p, ids)
}

// inUse returns the ConfigMaps and Secrets that the previous render's workloads refer to, unless p prunes those workloads.
func inUse(p *plan.Plan, previous manifest.Set) map[manifest.ID]bool {
	remains := map[manifest.ID]bool{}
	for _, item := range p.Items {
		remains[item.ID] = item.Action != plan.Prune
	}
	used := map[manifest.ID]bool{}
	for _, o := range previous.Objects {
		if remains[o.ID()] {
			references(o.Object["spec"], func(kind, name string) {
				id := manifest.ID{Namespace: o.GetNamespace(), Name: name}
				id.Kind = kind
				used[id] = true
			})
		}
	}

	return used
}

// references calls found for each ConfigMap and Secret that the pod specs below node refer to.
func references(node any, found func(kind, name string)) {
	switch node := node.(type) {
	case []any:
		for _, element := range node {
			references(element, found)
		}
	case map[string]any:
		for key, value := range node {
			switch key {
			case "configMap", "configMapRef", "configMapKeyRef":
				referencedNames(value, func(name string) { found("ConfigMap", name) })
			case "secret", "secretRef", "secretKeyRef", "imagePullSecrets", "nodePublishSecretRef":
				referencedNames(value, func(name string) { found("Secret", name) })
			default:
				references(value, found)
			}
		}
	}
}

// referencedNames calls found with the name in a reference, or in each of a list of references.
func referencedNames(node any, found func(string)) {
	list, ok := node.([]any)
	if !ok {
		list = []any{node}
	}
	for _, element := range list {
		reference, _ := element.(map[string]any)
		for _, key := range []string{"name", "secretName"} {
			if name, ok := reference[key].(string); ok {
				found(name)
			}
		}
	}
}

// retired returns the objects of inventory whose prune waits for a rollout.
func retired(inventory kept.Inventory) map[manifest.ID]bool {
	ids := map[manifest.ID]bool{}
	for _, o := range inventory {
		if o.Retired {
			ids[o.ID] = true
		}
	}
	return ids
}

// prunesOnly reports whether p prunes at least one of ids, and has no other writes.
func prunesOnly(p *plan.Plan, ids map[manifest.ID]bool) bool {
	return p.Counts.Prune > 0 && !slices.ContainsFunc(p.Items, func(item plan.Item) bool {
		return writeVerb(item) != "" && (item.Action != plan.Prune || !ids[item.ID])
	})
}

// postpone changes the action of the given objects from Prune to Keep.
func postpone(p *plan.Plan, ids map[manifest.ID]bool) {
	for i := range p.Items {
		if item := &p.Items[i]; item.Action == plan.Prune && ids[item.ID] {
			item.Action, item.Note, item.Diff = plan.Keep, retiredNote, ""
			p.Counts.Prune--
			p.Counts.Keep++
		}
	}
}
