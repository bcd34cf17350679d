package server

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/pkg/settingstore"
	"example.com/fairlead/internal/proxies/hostname"
	"example.com/fairlead/internal/status/attention"
)

// banRule is a new item of bans.
type banRule struct {
	Status []int  `json:"status,omitempty"`
	Header string `json:"header,omitempty"`
	Body   string `json:"body,omitempty"`
}

func (s *server) listTargets(context.Context) ([]api.ConfiguredSite, error) {
	if s.Targets == nil {
		return nil, nil
	}

	view := s.Targets.view()

	sites := slices.Clone(view.Value.listing)
	for i := range sites {
		sites[i].Fixed = i < len(view.Fixed)
	}

	return sites, nil
}

// listingOf describes the entries of a valid targets file.
func listingOf(data []byte) (sites []api.ConfiguredSite) {
	for _, entry := range targetNodes(data) {
		sites = append(sites, api.ConfiguredSite{Target: settingstore.YAMLField(&entry, "target").Value, Settings: settingstore.YAMLLine(settingsOf(&entry, "target")...)})
	}

	return sites
}

// describe completes the listing of an entry that p has added.
func (p *targetPolicies) describe(site *api.ConfiguredSite, e *targetEntry) {
	site.Own = api.SiteSettings{PerMinute: e.PerMinute, PerProxyPerMinute: e.PerProxyPerMinute, IncludeSubdomains: unlessZero(e.IncludeSubdomains)}
	if e.MaxConcurrent != nil {
		site.Own.MaxConcurrent = new(e.budget(e.Target).MaxConcurrent)
	}

	owner := p.tree.resolve(p.tree.budgetOwner(e))
	applied := api.SiteDetails{Entry: p.entries[e.Target], Limits: limitsIn(owner.budget(owner.Target))}
	site.Description = strings.Join(applied.Notes(), " ")
}

func (s *server) setTarget(r *http.Request, c api.SiteChange) (api.Change, error) {
	settings, err := settingstore.YAMLNode(c.SiteSettings)
	rule, ruleErr := settingstore.YAMLNode(banRule{c.BanStatus, c.BanHeader, c.BanBody})
	if err := cmp.Or(err, ruleErr); err != nil {
		return api.Change{}, err
	}
	adds := len(settings.Content)+len(rule.Content) > 0
	if !adds && len(c.Unset) == 0 {
		return api.Change{}, settingstore.InvalidError("give a limit, a ban rule or another setting")
	}
	rule.Style = yaml.FlowStyle
	return s.editTarget(r, c.DryRun, func(e *targetEdit) error {
		if e.index < 0 && !adds {
			return e.unknown()
		}
		if e.index < 0 {
			e.create()
		}
		if err := e.unset(c.Unset, c.DryRun); err != nil {
			return err
		}
		e.set(settings, rule)
		s.warnOfUnknownPools(e, c.Pool)

		if !adds && len(settingsOf(e.entry(), "target", "includeSubdomains", "inherit")) == 0 {
			e.Message += ", and with that its entry"
			e.remove()
		}
		return nil
	})
}

func (s *server) removeTarget(r *http.Request, name string, dryRun bool) (api.Change, error) {
	if target, _ := hostname.NormalizePattern(name); s.canSave() && settingstore.Has(s.Targets.view().Hidden, target) {
		return removeHidden(s, r, &s.Targets.file, attention.KindSite, target, dryRun)
	}

	return s.editTarget(r, dryRun, func(e *targetEdit) error {
		if e.index < 0 {
			return e.unknown()
		}
		e.Message = fmt.Sprintf("%s the entry of %s (%s)", settingstore.RemovedVerb(dryRun), e.target, settingstore.YAMLLine(settingsOf(e.entry(), "target")...))
		e.remove()
		return nil
	})
}

// editTarget changes the entry that the path names, puts the file into effect, and records the change.
func (s *server) editTarget(r *http.Request, dryRun bool, edit func(*targetEdit) error) (api.Change, error) {
	target, err := hostname.NormalizePattern(httpapi.PathParam(r, "name"))
	if err != nil {
		return api.Change{}, settingstore.FieldError("target", "%v", err)
	}
	var e targetEdit
	change := func(l *settingstore.EntryList) error {
		e = targetEdit{list: l, target: target, index: indexOfTarget(l, target)}
		return edit(&e)
	}

	if !s.canSave() || s.Targets == nil || settingstore.Has(s.Targets.view().Fixed, target) {
		return api.Change{}, s.targetValues(target, change)
	}

	current := &s.Targets.file

	err = current.Edit(r.Context(), dryRun, func(l *settingstore.EntryList) error {
		// The reader has retained the entries of a file that was emptied, and they would now be lost.
		if len(l.Text()) == 0 && len(current.Current().entries) > 0 {
			return settingstore.ConflictError("unusable_file", "%s was not changed: %v", current.Path, errEmptyTargets)
		}
		return change(l)
	})
	if err != nil || dryRun {
		return e.Change, err
	}
	current.Check()
	s.Elector.SetBudgets(current.Current().budgets)
	s.recordChange(r, api.ActionEdit, attention.KindSite, target, e.Message)
	return e.Change, nil
}

// targetValues returns the chart's values after a change. They have every entry, because Helm replaces a list whole.
func (s *server) targetValues(target string, change func(*settingstore.EntryList) error) (err error) {
	if v := s.Targets.view(); v.Value != v.Base && v.Value.tree[target] != nil && v.Base.tree[target] == nil {
		return settingstore.ChartOwnedError("the entry of "+target+" is unchanged; "+settingstore.ReadOnlyRemedy, "")
	}

	file := settingstore.EntryFile{Path: "the targets file", List: "targets", Key: "target", Validate: func(data []byte) error {
		_, err := parseTargets(data)
		return err
	}}

	var text []byte
	if s.Targets != nil {
		if text, err = os.ReadFile(s.Targets.file.Path); err != nil {
			return fmt.Errorf("read the targets file: %w", err)
		}
	}
	if text, err = file.Apply(text, change); err != nil {
		return err
	}
	var values yaml.Node
	if err := yaml.Unmarshal(text, &values); err != nil {
		return err
	}
	return settingstore.ChartOwnedError("set these values, or the same list in the targets file", "api:\n  "+settingstore.YAMLBlock(values.Content[0], 2)+"\n")
}

// targetEdit is the change of one entry. index is -1 if there is no entry.
type targetEdit struct {
	api.Change
	list   *settingstore.EntryList
	target string
	index  int
}

func (e *targetEdit) entry() *yaml.Node { return e.list.Entries()[e.index] }

func (e *targetEdit) unknown() error {
	return settingstore.UnknownError("the targets file has no entry for %s; `fairlead sites ls` lists the entries", e.target)
}

// tree returns the entries after the changes so far.
func (e *targetEdit) tree() targetTree {
	policies, err := parseTargets(e.list.Text())
	if err != nil {
		return nil // the edit fails when it validates the result
	}

	return policies.tree
}

// create adds the entry. It inherits, so that a ban rule does not lift the limits of "*", whenever those are set.
func (e *targetEdit) create() {
	entry, _ := settingstore.YAMLNode(struct { // a normalized pattern is ASCII
		Target  string `json:"target"`
		Inherit bool   `json:"inherit,omitempty"`
	}{e.target, e.target != hostname.Any})
	e.index = len(e.list.Entries())
	e.list.Add(entry)
}

func (e *targetEdit) unset(keys []string, dryRun bool) error {
	var removed []*yaml.Node
	for _, key := range keys {
		value := settingstore.YAMLField(e.entry(), key)
		if value == nil || key == "target" {
			return settingstore.InvalidError("%s has no setting %q of its own; it has %s; `fairlead sites set --inherit=false` lifts what an entry inherits",
				e.target, key, settingstore.YAMLLine(settingsOf(e.entry(), "target")...))
		}
		removed = append(removed, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, value)
		e.list.Unset(e.index, key)
	}
	e.Message = fmt.Sprintf("%s %s from %s", settingstore.RemovedVerb(dryRun), settingstore.YAMLLine(removed...), e.target)
	return nil
}

func (e *targetEdit) set(settings, rule *yaml.Node) {
	if len(settings.Content)+len(rule.Content) == 0 {
		return
	}
	for pair := range slices.Chunk(settings.Content, 2) {
		e.list.Set(e.index, pair[0].Value, pair[1])
	}
	if len(rule.Content) > 0 && !e.hasRule(rule) {
		e.list.Push(e.index, "bans", rule)
	}
	e.Message = e.target + " now has " + cmp.Or(settingstore.YAMLLine(settingsOf(e.entry(), "target", "inherit")...), "no settings of its own")
	e.explain(settings)
}

func (e *targetEdit) hasRule(rule *yaml.Node) bool {
	var wanted banEntry
	var current targetEntry
	return rule.Decode(&wanted) == nil && e.entry().Decode(&current) == nil && slices.ContainsFunc(current.Bans, func(b banEntry) bool {
		return slices.Equal(b.Status, wanted.Status) && b.Header == wanted.Header && b.Value == wanted.Value && b.Body == wanted.Body
	})
}

func (e *targetEdit) remove() {
	e.list.Remove(e.index)

	if general, _ := hostname.Match(e.tree(), e.target); general != nil {
		e.warn("the entry of %s then applies to %s", general.Target, e.target)
	}
}

func indexOfTarget(l *settingstore.EntryList, target string) int {
	return l.Index(func(name string) bool {
		normalized, _ := hostname.NormalizePattern(name)
		return normalized == target
	})
}

// settingsOf returns copies of the keys and values of an entry, in turn.
func settingsOf(entry *yaml.Node, omit ...string) (nodes []*yaml.Node) {
	for pair := range slices.Chunk(settingstore.CopyYAML(entry).Content, 2) {
		if !slices.Contains(omit, pair[0].Value) {
			nodes = append(nodes, pair...)
		}
	}
	return nodes
}
