package look

import (
	"fmt"
	"slices"
	"strings"

	"example.com/fairlead/activities/addon/kept"
	"example.com/fairlead/activities/addon/mask"
	"example.com/fairlead/activities/addon/plan"
	"example.com/fairlead/activities/addon/source"
	"example.com/fairlead/internal/pkg/text"
)

const (
	// maxSummary and maxReason are how many bytes such texts may have.
	maxSummary, maxReason = 512, 1 << 10
	// massPrune is how many objects a removal has at least that is called a mass removal.
	massPrune = 3
)

// Facts are what is to be known of a plan before it is done.
type Facts struct {
	// Writes is how many objects a sync would write or delete.
	Writes int
	// Summary names the first of them.
	Summary string
	// Blocked says what must not be done, and the remedy; empty for nothing.
	Blocked string
	// Adopts says what an adoption would change; empty for nothing.
	Adopts string
	// Mass says that a sync would delete suspiciously much; empty if not.
	Mass string
	// Warning is for people.
	Warning string
}

func factsOf(p *plan.Plan, previous kept.Inventory, made source.Rendered, secrets mask.Mask) Facts {
	var writes, blocked, adopts, prunes []string
	for _, item := range p.Items {
		if word := written(item); word != "" {
			writes = append(writes, word+" "+item.ID.String()+regenerates(item))
		}
		if item.Blocked != "" {
			blocked = append(blocked, fmt.Sprintf("%s: %s", item.ID, secrets.Leaf(item.Blocked)))
		}
		if item.Adopts && (item.Action == plan.Update || item.Action == plan.Replace) {
			adopts = append(adopts, item.ID.String())
		}
		if item.Action == plan.Prune {
			prunes = append(prunes, item.ID.String())
		}
	}
	f := Facts{Writes: len(writes), Summary: summary(p, writes)}
	if len(prunes) > 0 && made.Partial != "" {
		blocked = append(blocked, fmt.Sprintf("%d objects would be deleted, including %s, but the render may be incomplete (%s); fix or remove that API",
			len(prunes), prunes[0], secrets.Leaf(made.Partial)))
	}
	f.Blocked = some(blocked, "; ", maxReason)
	if len(adopts) > 0 {
		const remedy = ": set allowAdoptChanges, or change the values until nothing differs; fields that no value can set, such as a random password, go into ignoreDifferences"
		f.Adopts = "adoption would change " + some(adopts, ", ", maxSummary) + remedy
	}
	f.Mass = mass(len(prunes), previous)
	f.Warning = warnings(p, made, secrets)
	return f
}

// summary lists the writes of a plan, or counts them if they only adopt unchanged objects.
func summary(p *plan.Plan, writes []string) string {
	changes := slices.ContainsFunc(p.Items, func(i plan.Item) bool { return i.Action != plan.Unchanged })
	if len(writes) > 1 && !changes && slices.ContainsFunc(p.Items, func(i plan.Item) bool { return i.Adopts }) {
		return fmt.Sprintf("adopt %d objects, 0 changed", len(writes))
	}
	return some(writes, ", ", maxSummary)
}

// warnings joins the problems that do not prevent a sync.
func warnings(p *plan.Plan, made source.Rendered, secrets mask.Mask) string {
	var all []string
	for _, item := range p.Items {
		if item.Undecided {
			all = append(all, fmt.Sprintf("%s is not deleted yet: %s", item.ID, secrets.Leaf(item.Note)))
		}
		if item.Warning != "" {
			all = append(all, item.ID.String()+": "+item.Warning)
		}
	}
	for _, h := range made.Set.Hooks {
		if h.Warning != "" {
			all = append(all, h.ID().String()+": "+secrets.Leaf(h.Warning))
		}
	}
	for _, w := range append([]string{made.Warning, made.Partial}, made.Warnings...) {
		all = append(all, secrets.Leaf(w))
	}
	return some(nonEmpty(all), "; ", maxReason)
}

func regenerates(item plan.Item) string {
	if len(item.Regenerated) == 0 {
		return ""
	}
	return " (regenerates " + strings.Join(item.Regenerated, ", ") + ")"
}

// written is what is to be done with an object, in a word; empty for nothing.
func written(item plan.Item) string {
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

// mass says that so many of an inventory are more than half of what could be deleted.
func mass(prunes int, previous kept.Inventory) string {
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

// some are as many of parts as have room, and how many more there are.
func some(parts []string, between string, most int) string {
	var b strings.Builder
	for i, part := range parts {
		rest := fmt.Sprintf(" and %d more", len(parts)-i)
		if i > 0 && b.Len()+len(between)+len(part)+len(rest) > most {
			return b.String() + rest
		}
		if i > 0 {
			b.WriteString(between)
		}
		b.WriteString(text.Head(part, most-2*len(rest), "…"))
	}
	return b.String()
}
