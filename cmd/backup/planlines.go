package backup

import (
	"fmt"
	"slices"
	"strings"
)

// String describes what apply will do.
func (p *plan) String() string {
	lines := []string{"create   " + count(p.create)}
	for _, o := range p.replace {
		lines = append(lines, "replace  "+idOf(o).String()+", which nothing uses")
	}

	if len(p.retain) > 0 {
		lines = append(lines, "retain   "+count(p.retain)+", which the cluster already has")
	}

	for _, o := range p.superseded {
		lines = append(lines, "skip     "+idOf(o).String()+" and its cooldowns: it was deleted, and its pool has replaced it")
	}

	if p.takesOver() {
		lines = append(lines, "adopt    the instances of cluster "+p.ClusterID+", only if you agree or pass --"+flagTakeOver)
	}

	lines = slices.Concat(lines, p.partLines(), p.gitNotes())
	if slices.ContainsFunc(ofKind(p.create, kindProxy), hasInstances) {
		lines = append(lines, "note     a Proxy whose instance no longer exists gets a new address and loses its cooldowns")
	}

	for _, a := range ofKind(p.create, kindAddon) {
		if namespace := stringAt(a, "spec", "namespace"); !p.namespaces[namespace] {
			lines = append(lines, fmt.Sprintf("install  Addon %s again, with its install hooks and stored passwords: namespace %s does not exist. "+
				"To retain its data, restore its objects and volumes first", a.GetName(), namespace))
		}
	}

	return "  " + strings.Join(lines, "\n  ")
}

// partLines describes what happens to the cooldowns, the timeline and the usage.
func (p *plan) partLines() (lines []string) {
	if n := len(p.cooldowns()); n > 0 || p.selects(partCooldowns) {
		lines = append(lines, "start    cooldowns for "+proxyCount(n))
	} else if n := len(p.Cooldowns); n > 0 {
		lines = append(lines, "skip     the saved cooldowns of "+proxyCount(n)+": they may have been cleared since. --only cooldowns starts them")
	}

	if n := len(p.Bans); n > 0 {
		lines = append(lines, fmt.Sprintf("merge    bans of addresses: %d, except those that were cleared here", n))
	}

	if p.timelineEntries()+len(p.Usage) > 0 {
		lines = append(lines, fmt.Sprintf("merge    timeline entries: %d; usage totals: %d", p.timelineEntries(), len(p.Usage)))
	}

	return lines
}
