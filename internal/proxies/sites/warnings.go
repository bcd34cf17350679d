package sites

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"example.com/fairlead/internal/pkg/settingstore"
	"example.com/fairlead/internal/proxies/hostname"
)

func (e *targetEdit) warn(format string, args ...any) {
	e.Warnings = append(e.Warnings, fmt.Sprintf(format, args...))
}

// explain says where the given settings apply, and where they do not.
func (e *targetEdit) explain(settings *yaml.Node) {
	tree := e.tree()

	entry := tree[e.target]
	if entry == nil {
		return
	}

	if parent := tree.parentOf(entry); parent != nil && entry.Inherit {
		e.Message += ", and inherits the rest from " + parent.Target
	}

	if owner := tree.limitsOwner(e.target); owner != nil && tree.aliasOf(owner) == e.target {
		e.Message += "; it shares the limits of " + owner.Target
	}

	e.warnOfTwin(tree)

	for pair := range slices.Chunk(settings.Content, 2) {
		e.warnOfUnreached(tree, pair[0].Value)
	}

	e.warnOfOwnBudgets(tree)

	// An inherited setting is the same pointer.
	for _, other := range tree.below(entry) {
		if entry.Block != nil && *entry.Block && tree.resolve(other).Block == entry.Block {
			e.warn("%s inherits the block; `fairlead sites set %[1]s --block=false` allows it", other.Target)
		}
	}
}

func (e *targetEdit) warnOfTwin(tree targetTree) {
	twin, isWWW := strings.CutPrefix(e.target, "www.")
	if !isWWW {
		twin = "www." + e.target
	}

	_, notAddress := netip.ParseAddr(e.target)
	isName := notAddress != nil && !strings.Contains(e.target, "*")

	const remedy = "; to cover both, set includeSubdomains (--include-subdomains) for %s"

	switch {
	case tree.aliasOf(tree[e.target]) == twin:
		if len(settingstore.YAMLFields(e.entry(), "target", "inherit", "perMinute", "perProxyPerMinute", "maxConcurrent")) > 0 {
			e.warn("%s shares only the limits"+remedy, twin, e.target)
		}
	case isName && !tree.covers(twin):
		e.warn("%s is not covered"+remedy, twin, strings.TrimPrefix(e.target, "www."))
	}
}

// warnOfUnreached names the more specific entries to which a setting does not apply, if it is a limit.
func (e *targetEdit) warnOfUnreached(tree targetTree, setting string) {
	var unreached []string

	limit := tree[e.target].limit(setting)

	for _, other := range tree.below(tree[e.target]) {
		// An inherited limit is the same pointer.
		if limit != nil && tree.resolve(tree.limitsOwner(other.Target)).limit(setting) != limit {
			unreached = append(unreached, other.Target)
		}
	}

	if len(unreached) > 0 {
		e.warn("%s does not reach %s, whose entries have their own or do not inherit; `fairlead sites set HOST --inherit` makes an entry inherit",
			setting, strings.Join(unreached, ", "))
	}
}

// warnOfOwnBudgets names the entries that inherit a shared limit, but are counted apart. A host has only one budget.
func (e *targetEdit) warnOfOwnBudgets(tree targetTree) {
	for _, entry := range append(tree.below(tree[e.target]), tree[e.target]) {
		shared := tree.nearestBudget(tree.parentOf(entry))
		isShared := shared != nil && shared.Target != hostname.Any && shared.hasLimits()

		if isShared && entry.Inherit && entry.hasLimits() {
			e.warn("%s has a limit of its own, so it does not spend the budget of %s, and their requests add up", entry.Target, shared.Target)
		}
	}

	// HOST is not the parent of www.HOST, unless it includes its subdomains.
	name := strings.TrimPrefix(e.target, "www.")
	bare := tree[name]
	www := tree["www."+name]
	offersLimits := bare != nil && bare.hasLimits() && !bare.IncludeSubdomains

	if offersLimits && www != nil && tree.limitsOwner(www.Target) == www {
		e.warn("%s does not spend the budget of %s, because it has a limit of its own or does not inherit; their requests add up", www.Target, name)
	}
}

// warnOfUnknownPools only warns, because a pool may be created later.
func (ed *Editor) warnOfUnknownPools(e *targetEdit, pools string) {
	for pool := range strings.FieldsFuncSeq(pools, func(c rune) bool { return c == '>' || c == '|' }) {
		if !ed.HasPool(pool) {
			e.warn("there is no pool %s, so it serves no request to %s; `fairlead pool ls` lists the pools", pool, e.target)
		}
	}
}
