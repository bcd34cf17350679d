package sites

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"k8s.io/utils/ptr"

	"example.com/fairlead/internal/proxies/hostname"
)

// targetTree holds the entries of a targets file as they are written, by pattern. Their targets are normalized. The
// parent of an entry is the one that would apply to its target without it.
type targetTree map[string]*targetEntry

// parentOf returns nil if e has no parent.
func (t targetTree) parentOf(e *targetEntry) *targetEntry {
	if e.Target == hostname.Any {
		return nil
	}

	_, domain, _ := strings.Cut(strings.TrimPrefix(e.Target, "*."), ".")
	parent, _ := hostname.Match(t, "*."+domain)

	return parent
}

// lineOf returns e, and then each entry from which it inherits.
func (t targetTree) lineOf(e *targetEntry) (line []*targetEntry) {
	for ; e != nil; e = t.parentOf(e) {
		line = append(line, e)

		if !e.Inherit {
			break
		}
	}

	return line
}

// resolve returns e with the settings that it inherits.
func (t targetTree) resolve(e *targetEntry) targetEntry {
	var resolved targetEntry

	for _, next := range slices.Backward(t.lineOf(e)) {
		resolved = next.over(resolved)
	}

	return resolved
}

// limitsOwner returns the entry whose budget the requests to a host or pattern spend, or nil. An entry that inherits all
// its limits never changes the answer, so adding a ban rule lifts no limit.
func (t targetTree) limitsOwner(host string) *targetEntry {
	entry, _ := hostname.Match(t, host)
	owner := t.nearestBudget(entry)

	// For www.shop.example, the limits of shop.example rank above those of "*", and below those of any other pattern.
	name, isWWW := strings.CutPrefix(host, "www.")
	hasSpecificBudget := owner != nil && owner.Target != hostname.Any

	if bare := t[name]; isWWW && !hasSpecificBudget && bare != nil && bare.hasLimits() {
		return bare
	}

	return owner
}

// nearestBudget returns the first entry in the line of e that does not inherit all its limits, or nil.
func (t targetTree) nearestBudget(e *targetEntry) *targetEntry {
	for _, next := range t.lineOf(e) {
		if !next.Inherit || next.hasLimits() {
			return next
		}
	}

	return nil
}

// aliasOf returns the www. name that spends the budget of e although no pattern of e matches it, or "".
func (t targetTree) aliasOf(e *targetEntry) string {
	// A pattern or an address has no such name.
	www, err := hostname.Normalize("www." + e.Target)
	if err != nil || e.IncludeSubdomains || t.limitsOwner(www) != e {
		return ""
	}

	return www
}

// covers reports whether an entry other than "*" matches a host.
func (t targetTree) covers(host string) bool {
	e, _ := hostname.Match(t, host)

	return e != nil && e.Target != hostname.Any
}

// below returns, in order, the entries of which e is the parent or an earlier ancestor.
func (t targetTree) below(e *targetEntry) (entries []*targetEntry) {
	for _, pattern := range slices.Sorted(maps.Keys(t)) {
		for parent := t.parentOf(t[pattern]); parent != nil; parent = t.parentOf(parent) {
			if parent == e && pattern == t[pattern].Target {
				entries = append(entries, t[pattern])
			}
		}
	}

	return entries
}

// over returns e with the settings of parent that it neither sets nor contradicts, and the ban rules of both.
func (e targetEntry) over(parent targetEntry) targetEntry {
	if e.Pool != "" {
		parent.Block = nil
	}

	if ptr.Deref(e.Block, false) {
		parent.Pool = ""
	}

	if !ptr.Deref(e.Intercept, true) {
		parent.RequireIntercept = nil
	}

	if ptr.Deref(e.RequireIntercept, false) {
		parent.Intercept = nil
	}

	e.PerProxyPerMinute = cmp.Or(e.PerProxyPerMinute, parent.PerProxyPerMinute)
	e.PerMinute = cmp.Or(e.PerMinute, parent.PerMinute)
	e.MaxConcurrent = cmp.Or(e.MaxConcurrent, parent.MaxConcurrent)
	e.Plain = cmp.Or(e.Plain, parent.Plain)
	e.Replay = cmp.Or(e.Replay, parent.Replay)
	e.SlowDown = cmp.Or(e.SlowDown, parent.SlowDown)
	e.RetryAfter = cmp.Or(e.RetryAfter, parent.RetryAfter)
	e.Intercept = cmp.Or(e.Intercept, parent.Intercept)
	e.RequireIntercept = cmp.Or(e.RequireIntercept, parent.RequireIntercept)
	e.SkipVerify = cmp.Or(e.SkipVerify, parent.SkipVerify)
	e.Pool = cmp.Or(e.Pool, parent.Pool)
	e.Block = cmp.Or(e.Block, parent.Block)
	e.RequestsPerTunnel = cmp.Or(e.RequestsPerTunnel, parent.RequestsPerTunnel)
	e.Bans = slices.Concat(e.Bans, parent.Bans)

	return e
}

func (e targetEntry) hasLimits() bool {
	return cmp.Or(e.PerMinute, e.PerProxyPerMinute, e.MaxConcurrent) != nil
}

// limit returns the limit with this name in the file, or nil.
func (e targetEntry) limit(name string) *float64 {
	return map[string]*float64{"perMinute": e.PerMinute, "perProxyPerMinute": e.PerProxyPerMinute, "maxConcurrent": e.MaxConcurrent}[name]
}
