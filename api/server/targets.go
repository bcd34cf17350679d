package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
	"k8s.io/utils/clock"

	"example.com/fairlead/api/lease"
	"example.com/fairlead/internal/pkg/hostname"
	"example.com/fairlead/internal/pkg/reservation"
)

// targetsFile is the content of a targets file.
type targetsFile struct {
	Targets []targetEntry `yaml:"targets"`
}

type targetEntry struct {
	Target            string     `yaml:"target"`
	PerProxyPerMinute *float64   `yaml:"perProxyPerMinute"`
	Bans              []banEntry `yaml:"bans"`
	Intercept         *bool      `yaml:"intercept"`
	SkipVerify        *bool      `yaml:"insecureSkipVerify"`

	line int
}

// UnmarshalYAML rejects unknown fields. The decoder's strict mode is not used because its error messages name
// Go types.
func (f *targetsFile) UnmarshalYAML(n *yaml.Node) error {
	type plain targetsFile
	return firstOf(onlyFields(n, "the file", "targets"), n.Decode((*plain)(f)))
}

// UnmarshalYAML rejects unknown fields and records the entry's line number for error messages.
func (e *targetEntry) UnmarshalYAML(n *yaml.Node) error {
	type plain targetEntry
	e.line = n.Line
	return firstOf(onlyFields(n, "an entry of targets", "target", "perProxyPerMinute", "bans", "intercept", "insecureSkipVerify"), n.Decode((*plain)(e)))
}

// onlyFields returns an error unless n is a mapping whose keys are all among the given fields.
func onlyFields(n *yaml.Node, what string, fields ...string) error {
	known := strings.Join(fields, " and ")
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

// Targets holds the budgets and ban rules of a targets file, which is reloaded when it changes. A budget limits
// how many leases per minute are granted for a target host.
type Targets struct {
	file watched[*targetPolicies]
}

type targetPolicies struct {
	budgets []lease.Budget
	bans    map[string][]reservation.BanRule
	rules   map[string]reservation.Rules
}

// OpenTargets reads the targets file at path.
func OpenTargets(path string, log *slog.Logger, c clock.PassiveClock) (*Targets, error) {
	t := &Targets{watched[*targetPolicies]{kind: "targets file", path: path, parse: parseTargets, log: log, clock: c}}
	return t, t.file.open()
}

// Follow calls apply with the budgets, and again after each change to the file, until ctx is done.
func (t *Targets) Follow(ctx context.Context, apply func([]lease.Budget)) {
	poll := time.NewTicker(recheckAfter)
	defer poll.Stop()
	var reported *targetPolicies
	for {
		if policies, _ := t.file.current(); policies != reported {
			reported = policies
			apply(policies.budgets)
		}
		select {
		case <-ctx.Done():
			return
		case <-poll.C:
		}
	}
}

func (t *Targets) gatewayRules() (map[string][]reservation.BanRule, map[string]reservation.Rules) {
	if t == nil {
		return nil, nil
	}
	policies, _ := t.file.current()
	return policies.bans, policies.rules
}

func parseTargets(data []byte) (*targetPolicies, error) {
	var f targetsFile
	if err := yaml.Unmarshal(data, &f); err != nil {
		return nil, fmt.Errorf("it must be YAML of the form targets: [{target, perProxyPerMinute, bans: [{status, header, body}]}]: %w", err)
	}
	policies := &targetPolicies{bans: map[string][]reservation.BanRule{}, rules: map[string]reservation.Rules{}}
	seen := map[string]int{}
	for _, t := range f.Targets {
		target, err := t.validate()
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", t.line, err)
		}
		if before, twice := seen[target]; twice {
			return nil, fmt.Errorf("line %d: target %s already has an entry on line %d: remove one", t.line, target, before)
		}
		seen[target] = t.line
		if t.PerProxyPerMinute != nil {
			policies.budgets = append(policies.budgets, lease.Budget{Target: target, PerProxyPerMinute: *t.PerProxyPerMinute})
		}
		policies.rules[target] = reservation.Rules{SkipVerify: t.SkipVerify != nil && *t.SkipVerify, Tunnel: t.Intercept != nil && !*t.Intercept}
		for _, rule := range t.Bans {
			policies.bans[target] = append(policies.bans[target], reservation.BanRule(rule))
		}
	}
	return policies, nil
}

// validate returns the normalized target.
func (e targetEntry) validate() (string, error) {
	target, err := hostname.NormalizePattern(e.Target)
	switch rate := e.PerProxyPerMinute; {
	case err != nil:
		return "", fmt.Errorf("target %w", err)
	case target == "":
		return "", errors.New("target must be a host, such as shop.example")
	case rate == nil && len(e.Bans) == 0 && e.Intercept == nil && e.SkipVerify == nil:
		return "", fmt.Errorf("perProxyPerMinute of %s must be a number above 0, unless the target has bans", target)
	case rate != nil && (!(*rate > 0) || math.IsInf(*rate, 1)):
		return "", fmt.Errorf("perProxyPerMinute of %s must be a number above 0", target)
	}
	return target, nil
}
