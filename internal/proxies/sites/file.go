package sites

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/utils/ptr"

	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/fileutil"
	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/reservation"
)

var (
	unquotedPattern = regexp.MustCompile(`target:\s*\*`)
	// poolName excludes the characters that separate options and pools in a user name.
	poolName = regexp.MustCompile(`^[^\pC\pZ,=|>]+$`)
)

// targetsFile is the content of a targets file.
type targetsFile struct {
	Targets []targetEntry `yaml:"targets"`
}

type targetEntry struct {
	// Target is a host, on any port. "*.cdn.example" covers all its subdomains together, but not cdn.example, and "*"
	// covers every other host separately. Only the most specific entry applies to a host, unless it inherits.
	// www.HOST shares the limits of HOST, and no other setting, unless an entry other than "*" matches it that has a
	// limit or does not inherit.
	Target string `yaml:"target"`
	// IncludeSubdomains makes the host and all its subdomains share the entry.
	IncludeSubdomains bool `yaml:"includeSubdomains"`
	// Inherit takes the settings that the entry lacks from the entry that would apply without it, and adds that one's ban
	// rules. Unless the entry has a limit of its own, its requests also spend the budget that they would spend without it.
	// `fairlead sites set` gives it to each entry that it adds.
	Inherit bool `yaml:"inherit"`
	// PerProxyPerMinute limits the requests through each proxy within any minute. Those through the gateway are evenly
	// spaced; direct leases may come at once while no gateway request waits. A rotating proxy counts as one proxy, and
	// a session waits for its own.
	PerProxyPerMinute *float64 `yaml:"perProxyPerMinute"`
	// PerMinute limits the requests of all crawlers. They are evenly spaced, and idle time earns no burst. Both rates
	// may be fractions: 0.5 is one request every two minutes.
	PerMinute *float64 `yaml:"perMinute"`
	// MaxConcurrent limits the requests, tunnels and leases that are open at one time.
	MaxConcurrent *float64 `yaml:"maxConcurrent"`
	// Plain passes each response on at once, for every client. The gateway holds and repeats no refused request, and learns
	// no limit, so `slowDown`, `replay` and `retryAfter` have no effect. See docs/proxies/gateway.md#plain-mode.
	Plain *bool `yaml:"plain"`
	// SlowDown is true by default. If it is false, the gateway pauses refused addresses, but learns no limit and never
	// pauses the pool.
	SlowDown *bool `yaml:"slowDown"`
	// Replay decides which slow or served requests the gateway may send again. By default, that is only a GET or HEAD
	// without a query or credentials. If it is true, any slow request that is repeatable also goes to a second proxy. If
	// it is false, none is sent again. See docs/rules/gateway.md#retries.
	Replay *bool `yaml:"replay"`
	// RetryAfter is what a Retry-After header pauses: `proxy` (the default) for the refused address, or `site` for all.
	RetryAfter string `yaml:"retryAfter"`
	// Bans has rules that recognize a ban page, each with any of `status` (one or a list), `header` (a name, or "name:
	// text") and `body`. A response is a refusal if it matches all the fields of any rule. See
	// docs/proxies/gateway.md#bans.
	Bans []banEntry `yaml:"bans"`
	// Intercept makes the host's tunnels opaque if it is false. See docs/proxies/gateway.md#interception.
	Intercept *bool `yaml:"intercept"`
	// RequireIntercept refuses opaque tunnels, so that every request is counted exactly. Open tunnels, direct leases
	// and tunnels to the site's IP address are not affected.
	RequireIntercept *bool `yaml:"requireIntercept"`
	// SkipVerify accepts any certificate from an intercepted site. A proxy could then read and alter the traffic.
	SkipVerify *bool `yaml:"insecureSkipVerify"`
	// Pool replaces the pool in the user name for this host. It has the same syntax, as in `a|b` or `own>vendor`.
	Pool string `yaml:"pool"`
	// Block makes the gateway refuse all requests for the host, and close its open tunnels.
	Block *bool `yaml:"block"`
	// RequestsPerTunnel ends each opaque tunnel after that many requests, so that the client gets another proxy.
	RequestsPerTunnel *float64 `yaml:"requestsPerTunnel"`

	line int
}

// UnmarshalYAML rejects unknown fields. The decoder's strict mode is not used because its error messages name
// Go types.
func (f *targetsFile) UnmarshalYAML(n *yaml.Node) error {
	type plain targetsFile
	return cmp.Or(onlyFields(n, "the file", "targets"), n.Decode((*plain)(f)))
}

// UnmarshalYAML rejects unknown fields and records the entry's line number for error messages.
func (e *targetEntry) UnmarshalYAML(n *yaml.Node) error {
	type plain targetEntry
	e.line = n.Line
	err := onlyFields(n, "an entry of targets", "target", "perProxyPerMinute", "perMinute", "maxConcurrent",
		"plain", "slowDown", "replay", "retryAfter", "bans", "intercept", "requireIntercept", "insecureSkipVerify", "includeSubdomains",
		"pool", "block", "requestsPerTunnel", "inherit")
	if err != nil {
		return err
	}
	for i := 0; i < len(n.Content); i += 2 {
		if err := checkValue(n.Content[i], n.Content[i+1]); err != nil {
			return err
		}
	}
	return n.Decode((*plain)(e))
}

// checkValue rejects a limit, pool or block of the wrong type. A template that leaves one empty must not lift it silently.
func checkValue(key, value *yaml.Node) error {
	switch key.Value {
	case "perProxyPerMinute", "perMinute", "maxConcurrent", "requestsPerTunnel":
		var limit *float64
		if value.Decode(&limit) != nil || limit == nil {
			return fmt.Errorf("line %d: %s must be a number above 0, without quotes", key.Line, key.Value)
		}
	case "block", "inherit":
		var block *bool
		if value.Decode(&block) != nil || block == nil {
			return fmt.Errorf("line %d: %s must be true or false, without quotes", key.Line, key.Value)
		}
	case "pool":
		var pool string
		if value.Decode(&pool) != nil || !validPoolOption(pool) {
			return fmt.Errorf("line %d: pool must be a name such as cheap, alternatives such as a|b, or up to %d pools in order such as own>vendor, without spaces",
				key.Line, reservation.MaxPools)
		}
	}
	return nil
}

// validPoolOption reports whether a gateway accepts value as the pool option of a user name, and the API its orders.
func validPoolOption(value string) bool {
	names := strings.Split(value, "|")
	if strings.Contains(value, ">") {
		names = strings.Split(value, ">")
		if len(names) > reservation.MaxPools {
			return false
		}
	}

	return len(value) <= reservation.MaxName && !slices.ContainsFunc(names, func(name string) bool { return !poolName.MatchString(name) })
}

// onlyFields returns an error unless n is a mapping whose keys are all among the given fields.
func onlyFields(n *yaml.Node, what string, fields ...string) error {
	known := strings.Join(fields, ", ")
	if n.Kind != yaml.MappingNode {
		return fmt.Errorf("line %d: %s must be a mapping with the fields %s", n.Line, what, known)
	}
	for i := 0; i < len(n.Content); i += 2 { // keys and values alternate
		if key := n.Content[i]; !slices.Contains(fields, key.Value) {
			return fmt.Errorf("line %d: unknown field %q: %s has %s", key.Line, key.Value, what, known)
		}
	}
	return nil
}

func parseTargets(data []byte) (_ *Policies, err error) {
	defer func() { err = fileutil.ExplainYAMLError(data, err) }()

	// The decoder below uses the same parser, so it fails on the same syntax errors, and explains them better.
	if err := fileutil.ConfigYAML.Check(data); errors.Is(err, fileutil.ErrYAMLLimit) {
		return nil, err
	}

	var f targetsFile
	if err := yaml.Unmarshal(data, &f); err != nil {
		hint := ""
		if unquotedPattern.Match(data) {
			hint = ", with quotes around a target that starts with *"
		}
		return nil, fmt.Errorf("it must be YAML of the form targets: [{target, perMinute, bans: [{status, header, body}]}]%s: %w", hint, err)
	}

	if err := fileutil.RequireSingleDocument(data); err != nil {
		return nil, err
	}

	tree, err := treeOf(f.Targets)
	if err != nil {
		return nil, err
	}

	policies := &Policies{
		bans: map[string][]reservation.BanRule{}, rules: map[string]reservation.Rules{}, entries: map[string]*apiclient.SiteEntry{},
		listing: listingOf(data), tree: tree, written: f.Targets,
	}

	for i := range f.Targets {
		policies.add(&f.Targets[i])
		policies.describe(&policies.listing[i], &f.Targets[i])
	}

	policies.addAliases()

	return policies, nil
}

// treeOf validates the entries, and normalizes their targets in place.
func treeOf(entries []targetEntry) (tree targetTree, err error) {
	tree = targetTree{}

	for i := range entries {
		e := &entries[i]

		e.Target, err = e.validate()
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", e.line, err)
		}

		for _, pattern := range e.patterns() {
			if before := tree[pattern]; before != nil {
				return nil, fmt.Errorf("line %d: target %s already has an entry on line %d: remove one", e.line, pattern, before.line)
			}

			tree[pattern] = e
		}
	}

	return tree, nil
}

func (p *Policies) add(written *targetEntry) {
	e := p.tree.resolve(written)

	if p.tree.limitsOwner(written.Target) == written {
		p.budgets = append(p.budgets, e.budget(e.Target))
	} else if e.hasLimits() {
		p.spendParents = append(p.spendParents, e.patterns()...)
	}

	for _, pattern := range e.patterns() {
		p.rules[pattern] = e.rules()
		p.entries[pattern] = e.describe(e.Target)

		for _, rule := range e.Bans {
			p.bans[pattern] = append(p.bans[pattern], reservation.BanRule(rule))
		}
	}
}

// addAliases lets the www. name of each limited host spend that host's budget. Its other settings remain those of the
// entry that matches it, which are copied because a gateway reads only the most specific pattern.
func (p *Policies) addAliases() {
	for i, b := range p.budgets {
		www := p.tree.aliasOf(p.tree[b.Target])
		if www == "" {
			continue
		}

		matching := hostname.Any
		if e, found := hostname.Match(p.tree, www); found {
			matching = e.Target
		}

		rules := p.rules[matching]
		rules.Concurrent = b.MaxConcurrent > 0

		p.budgets[i].Alias = www
		p.rules[www] = rules
		p.bans[www] = p.bans[matching]
	}
}

func (e targetEntry) patterns() []string {
	if e.IncludeSubdomains {
		return []string{e.Target, "*." + e.Target}
	}

	return []string{e.Target}
}

// validate returns the normalized target.
func (e targetEntry) validate() (string, error) {
	target, err := hostname.NormalizePattern(e.Target)
	switch {
	case err != nil:
		return "", fmt.Errorf("target %w", err)
	case target == "":
		return "", errors.New("target must be a host, such as shop.example")
	case reflect.DeepEqual(e, targetEntry{Target: e.Target, IncludeSubdomains: e.IncludeSubdomains, line: e.line}):
		return "", fmt.Errorf("%s has no limit, ban rule or setting: add one, such as perMinute", target)
	case !slices.Contains([]string{"", "proxy", "site"}, e.RetryAfter):
		return "", fmt.Errorf("retryAfter of %s must be proxy or site", target)
	case e.MaxConcurrent != nil && *e.MaxConcurrent != math.Trunc(*e.MaxConcurrent):
		return "", fmt.Errorf("maxConcurrent of %s must be a whole number", target)
	case e.RequestsPerTunnel != nil && *e.RequestsPerTunnel != math.Trunc(*e.RequestsPerTunnel):
		return "", fmt.Errorf("requestsPerTunnel of %s must be a whole number", target)
	}
	return target, cmp.Or(
		e.checkConflicts(target),
		checkLimit("perProxyPerMinute", target, e.PerProxyPerMinute),
		checkLimit("perMinute", target, e.PerMinute),
		checkLimit("maxConcurrent", target, e.MaxConcurrent),
		checkLimit("requestsPerTunnel", target, e.RequestsPerTunnel),
	)
}

func (e targetEntry) checkConflicts(target string) error {
	if _, err := hostname.NormalizePattern("*." + target); e.IncludeSubdomains && err != nil {
		return fmt.Errorf("includeSubdomains requires a domain such as shop.example, not %s", target)
	}
	if r := e.rules(); r.RequireIntercept && r.Tunnel {
		return fmt.Errorf("%s has both requireIntercept and intercept: false: remove one", target)
	}
	if r := e.rules(); r.Block && r.Pool != "" {
		return fmt.Errorf("%s has both block and pool: remove one", target)
	}
	return nil
}

func checkLimit(field, target string, limit *float64) error {
	if limit != nil && (!(*limit > 0) || math.IsInf(*limit, 1)) {
		return fmt.Errorf("%s of %s must be a number above 0", field, target)
	}
	return nil
}

// budget returns the entry's limits. An entry without any has a budget too, which overrides a less specific one.
func (e targetEntry) budget(target string) lease.Budget {
	return lease.Budget{
		Target: target, PerProxyPerMinute: ptr.Deref(e.PerProxyPerMinute, math.Inf(1)), PerMinute: ptr.Deref(e.PerMinute, 0),
		MaxConcurrent: int(min(ptr.Deref(e.MaxConcurrent, 0), math.MaxInt32)), IncludeSubdomains: e.IncludeSubdomains,
	}
}

func (e targetEntry) rules() reservation.Rules {
	return reservation.Rules{
		Site:       e.Target,
		SkipVerify: ptr.Deref(e.SkipVerify, false), Tunnel: !ptr.Deref(e.Intercept, true), Concurrent: e.MaxConcurrent != nil,
		Plain:      ptr.Deref(e.Plain, false),
		NoReplay:   !ptr.Deref(e.Replay, true),
		Replay:     ptr.Deref(e.Replay, false),
		NoSlowDown: !ptr.Deref(e.SlowDown, true), PauseSite: e.RetryAfter == "site", RequireIntercept: ptr.Deref(e.RequireIntercept, false),
		Pool: e.Pool, Block: ptr.Deref(e.Block, false), RequestsPerTunnel: int(min(ptr.Deref(e.RequestsPerTunnel, 0), math.MaxInt32)),
	}
}
