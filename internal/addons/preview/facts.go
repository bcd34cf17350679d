package preview

import (
	"fmt"
	"slices"
	"strings"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/mask"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/text"
)

const (
	// maxSummary and maxReason bound the length of messages, in bytes.
	maxSummary, maxReason = 512, 1 << 10
	// massPrune is the minimum number of pruned (deleted) objects that counts as a mass deletion.
	massPrune = 3
)

// Facts summarizes a plan, so that the workflow can decide whether to apply it.
type Facts struct {
	// Writes is how many objects a sync would write or delete.
	Writes int
	// Summary lists those writes, as many as fit in maxSummary bytes.
	Summary string
	// ChangedValues names the keys in which the chart's values differ from those of the running release, or is empty.
	ChangedValues string
	// Blocked explains why the plan must not be applied, with the remedy. It is empty otherwise.
	Blocked string
	// Adopts is a message if the sync would change existing objects while it adopts them (becomes their owner).
	Adopts string
	// Mass is a message if the sync would delete most of the add-on's objects; see MassDeletion. It is a reason to
	// require approval.
	Mass string
	// Warning describes problems that do not prevent the sync.
	Warning string
}

func factsOf(p *plan.Plan, previous storage.Inventory, rendered source.Rendered, secrets mask.Mask) Facts {
	var writes, blocked, prunes []string
	for _, item := range p.Items {
		if word := writeVerb(item); word != "" {
			writes = append(writes, word+" "+item.ID.String()+regenerates(item))
		}
		if item.Blocked != "" {
			blocked = append(blocked, fmt.Sprintf("%s: %s", item.ID, secrets.Leaf(item.Blocked)))
		}
		if item.Action == plan.Prune {
			prunes = append(prunes, item.ID.String())
		}
	}
	f := Facts{Writes: len(writes), Summary: summary(p, writes)}
	if len(prunes) > 0 && rendered.Partial != "" {
		blocked = append(blocked, fmt.Sprintf("%d objects would be deleted, including %s, but the render may be incomplete (%s); fix or remove that API",
			len(prunes), prunes[0], secrets.Leaf(rendered.Partial)))
	}
	f.Blocked = joinLimited(blocked, "; ", maxReason)
	f.Adopts = adoptionChanges(p)
	f.Mass = MassDeletion(len(prunes), previous)
	f.Warning = warnings(p, rendered, secrets)
	return f
}

// adoptionChanges names the existing objects that an adoption would change, with the remedy, or returns "".
func adoptionChanges(p *plan.Plan) string {
	var (
		changed              []string
		bundledCRD, otherCRD bool
	)

	for _, item := range p.Items {
		if item.Adopts && (item.Action == plan.Update || item.Action == plan.Replace) {
			changed = append(changed, item.ID.String())
			bundledCRD = bundledCRD || item.Bundled
			otherCRD = otherCRD || manifest.IsDefinition(item.ID.GroupKind)
		}
	}

	remedy := "set allowAdoptChanges, or change the values until nothing differs; fields that no value can set, such as a random password, go into ignoreDifferences"

	// The installed CRD may be the newer one, which allowAdoptChanges would downgrade.
	switch {
	case len(changed) == 0:
		return ""
	case bundledCRD:
		remedy = "set crds: Create, which leaves installed CRDs as they are, as Helm does"
	case otherCRD:
		remedy = "make the source match the installed CRDs, or leave them out; only if the diff shows that the source's CRDs are not older, " + remedy
	}

	return "adoption would change " + joinLimited(changed, ", ", maxSummary) + ": " + remedy
}

// summary lists the writes of a plan, or counts them if they only adopt unchanged objects. It also names the
// objects that are skipped.
func summary(p *plan.Plan, writes []string) string {
	changes := slices.ContainsFunc(p.Items, func(i plan.Item) bool { return i.Action != plan.Unchanged })
	if len(writes) > 1 && !changes && slices.ContainsFunc(p.Items, func(i plan.Item) bool { return i.Adopts }) {
		return fmt.Sprintf("adopt %d objects, 0 changed", len(writes))
	}
	if skipped := p.Skipped(); skipped != "" {
		return join(joinLimited(writes, ", ", maxSummary), "skip "+skipped)
	}
	return joinLimited(writes, ", ", maxSummary)
}

// warnings joins the problems that do not prevent a sync.
func warnings(p *plan.Plan, rendered source.Rendered, secrets mask.Mask) string {
	var all []string
	for _, item := range p.Items {
		if item.Undecided {
			all = append(all, fmt.Sprintf("%s is not deleted yet: %s", item.ID, secrets.Leaf(item.Note)))
		}

		if item.Needed {
			all = append(all, fmt.Sprintf("%s is no longer rendered, but is retained because %s; to delete it, run `kubectl -n %s delete %s %s`",
				item.ID, secrets.Leaf(item.Note), item.ID.Namespace, strings.ToLower(item.ID.Kind), text.ShellWord(item.ID.Name)))
		}

		if item.Warning != "" {
			all = append(all, item.ID.String()+": "+item.Warning)
		}
	}
	for _, h := range rendered.Set.Hooks {
		if h.Warning != "" {
			all = append(all, h.ID().String()+": "+secrets.Leaf(h.Warning))
		}
	}
	for _, w := range append([]string{rendered.Warning, rendered.Partial}, rendered.Warnings...) {
		all = append(all, secrets.Leaf(w))
	}
	return joinLimited(nonEmpty(all), "; ", maxReason)
}

func regenerates(item plan.Item) string {
	if len(item.Regenerated) == 0 {
		return ""
	}
	return " (regenerates " + strings.Join(item.Regenerated, ", ") + ")"
}

// writeVerb returns the verb for the write that item needs, or "" if it needs none.
func writeVerb(item plan.Item) string {
	switch {
	case item.Action == plan.Keep:
		return ""
	case item.Action != plan.Unchanged:
		return string(item.Action)
	case item.Unmarked && item.Blocked == "":
		return "mark"
	}
	return ""
}

// MassDeletion returns a message if `prunes`, the number of objects that a sync would delete, is at least massPrune
// and is more than half of the prunable objects in the previous inventory.
func MassDeletion(prunes int, previous storage.Inventory) string {
	prunable := 0
	for _, o := range previous {
		if !plan.NeverDeleted(o.ID.GroupKind) {
			prunable++
		}
	}
	if prunes < massPrune || 2*prunes <= prunable {
		return ""
	}
	return fmt.Sprintf("a sync would delete %d of %d objects: approve the plan if this is intended, or fix the source", prunes, prunable)
}

func nonEmpty(texts []string) []string {
	return slices.DeleteFunc(texts, func(s string) bool { return s == "" })
}

// joinLimited joins as many parts as fit in limit bytes, and appends "and N more" for the rest.
func joinLimited(parts []string, sep string, limit int) string {
	var b strings.Builder
	for i, part := range parts {
		rest := fmt.Sprintf(" and %d more", len(parts)-i)
		if i > 0 && b.Len()+len(sep)+len(part)+len(rest) > limit {
			return b.String() + rest
		}
		if i > 0 {
			b.WriteString(sep)
		}
		b.WriteString(text.Head(part, limit-2*len(rest), "…"))
	}
	return b.String()
}
