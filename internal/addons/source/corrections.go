package source

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"

	yaml2 "go.yaml.in/yaml/v2"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/fileutil"
)

// Fairlead 0.3.0 altered some values, and a database may have been set up with the altered password. So each
// stored render records the rules that it was made under. While the running one has earlier rules, a new render is
// compared with what those rules yield from the same inputs, and a difference needs approval.

// The values of storage.Render.Rules.
const (
	// rulesLegacy are those of Fairlead 0.3.0 and earlier.
	rulesLegacy = iota
	// rulesUnquoted are the current rules, applied to a spec.values that an earlier GitSync may have written. The
	// quotes around its variables are then still to come.
	rulesUnquoted
	rulesCurrent
)

// ruleSet selects earlier rules for a run of the pipeline. The zero value selects the current ones.
type ruleSet struct {
	// legacy substitutes, decrypts and reads values files as Fairlead 0.3.0 did.
	legacy bool
	// unquoted removes the quotes from spec.values, as that version did when it read a definition.
	unquoted bool
}

func ruleSetOf(a *addons.Addon, rules int) ruleSet {
	file, _ := a.DefinedIn()
	if a.Spec.Substitute == nil && a.Spec.Decryption == nil && !render.IsHelm4(a.Spec.HelmVersion) {
		return ruleSet{} // all rules agree
	}
	return ruleSet{legacy: rules == rulesLegacy, unquoted: rules < rulesCurrent && file != "" && a.Spec.Substitute != nil}
}

// runningRules returns the rules under which the add-on's objects in the cluster were rendered.
func runningRules(a *addons.Addon, known []storage.Render) int {
	switch last := len(known) - 1; {
	case !a.Status.Adopted && a.Status.Sync == nil:
		return rulesCurrent
	case last < 0, awaitsApproval(a, known, last):
		return rulesLegacy // the applied render is lost
	default:
		return known[last].Rules
	}
}

// awaitsApproval reports whether the stored render with index i has corrections that are not applied yet.
func awaitsApproval(a *addons.Addon, known []storage.Render, i int) bool {
	// The applied render is the last one. A single one may be either applied or planned.
	planned := i < len(known)-1 || len(known) == 1 && !(&rendering{addon: a}).applied(known[i])
	return planned && known[i].Corrects != ""
}

// comparison compares a run of the pipeline with one under the running render's rules.
type comparison struct {
	*Sources
	addon *addons.Addon
	in    *inputs
	known []storage.Render
	rules int
	// now is the run under the current rules. `before` is the other, and is nil if it failed.
	now, before *pipelineOutput
	// changes names what differs, once `compared` is set.
	changes  string
	compared bool
}

// renderUnderRules renders the result of the pipeline, and records the rules and the corrections in a new render.
// It returns the run of the pipeline that it used.
func (s *Sources) renderUnderRules(ctx context.Context, a *addons.Addon, in *inputs, p *pipelineOutput, from checkout, known []storage.Render) (r Rendered, _ *pipelineOutput, err error) {
	c := &comparison{Sources: s, addon: a, in: in, known: known, rules: runningRules(a, known), now: p}
	c.compared = ruleSetOf(a, c.rules) == ruleSet{}
	if p.chart == nil {
		r, err = s.renderFolder(ctx, a, p, from, known)
	} else if p, err = c.release(ctx); err == nil {
		r, err = s.chartRelease(ctx, a, in, p, known)
	}
	switch {
	case err != nil:
	case r.Known < 0:
		err = c.record(ctx, &r, p)
	case awaitsApproval(a, known, r.Known):
		r.Correction = r.Corrects
	}
	return r, p, err
}

// release returns the run to render the chart from. If the corrections change a stored release's values but not
// its objects, that is the earlier run: other values would make an upgrade, with hooks and new random values.
func (c *comparison) release(ctx context.Context) (*pipelineOutput, error) {
	if c.compared || c.isStored(c.now) {
		return c.now, nil
	}
	err := c.compare(ctx)
	if err == nil && c.changes == "" && c.isStored(c.before) {
		return c.before, nil
	}
	return c.now, err
}

// isStored reports whether a stored render has the chart and values of p.
func (c *comparison) isStored(p *pipelineOutput) bool {
	r, err := c.newRendering(c.addon, c.in, p)
	return err == nil && slices.ContainsFunc(c.known, func(k storage.Render) bool { return k.Input.Content == r.inputDigest })
}

// record sets the rules and the corrections of a new render, which was made from the run p.
func (c *comparison) record(ctx context.Context, r *Rendered, p *pipelineOutput) (err error) {
	// A render that replaces a lost one with the same content corrects nothing.
	if !c.compared && (len(c.known) > 0 || r.Content != c.addon.Status.AppliedHash) {
		err = c.compare(ctx)
	}
	r.Rules, r.Corrects, r.Correction = rulesCurrent, c.changes, c.changes
	switch values := c.addon.Spec.Values; {
	case p != c.now:
		r.Rules = c.rules
	case ruleSetOf(c.addon, c.rules).unquoted && strings.Contains(values, "${") && withoutQuotes(values) == values:
		r.Rules = rulesUnquoted
	}
	return err
}

// compare sets c.before and c.changes. What cannot be compared counts as changed.
func (c *comparison) compare(ctx context.Context) (err error) {
	c.compared = true
	c.before, err = c.now.under(ctx, c.in, ruleSetOf(c.addon, c.rules))
	if err == nil {
		c.changes, err = c.differences(ctx)
	}
	if errors.Is(err, fetch.ErrTemporary) || ctx.Err() != nil {
		return cmp.Or(err, ctx.Err())
	}
	if err != nil {
		c.changes = "the add-on's objects"
	}
	return nil
}

// differences names the fields that differ between the objects of the two runs.
func (c *comparison) differences(ctx context.Context) (string, error) {
	runs := []*pipelineOutput{c.before, c.now}
	sameObject := func(a, b manifest.Object) bool { return reflect.DeepEqual(a.Object, b.Object) }
	if reflect.DeepEqual(c.before.values, c.now.values) && reflect.DeepEqual(c.before.spec.Patches, c.now.spec.Patches) &&
		slices.EqualFunc(c.before.folder.Objects, c.now.folder.Objects, sameObject) && c.before.helm4 == c.now.helm4 {
		return "", nil
	}
	var sets [2]manifest.Set
	for i, run := range runs {
		var err error
		sets[i], err = c.objectsOf(ctx, *run)
		if err != nil {
			return "", err
		}
	}
	paths, err := render.Random(sets[0], sets[1])
	return describePaths(paths), err
}

// objectsOf renders a run for comparison only, with constants in place of random values.
func (c *comparison) objectsOf(ctx context.Context, p pipelineOutput) (manifest.Set, error) {
	if p.chart == nil {
		set, _, err := c.prepare(ctx, c.addon, &p, manifest.Set{})
		return set, err
	}

	p.replay = render.NewConstantReplay()

	r, err := c.newRendering(c.addon, c.in, &p)
	if err != nil {
		return manifest.Set{}, err
	}
	// The real render is an upgrade too, and sees the release's live objects.
	e := execution{release: r.release(max(int(c.addon.Status.ReleaseRevision), 1)+1, true), view: r.newView(storage.Render{})}
	return e.repeat(ctx, &p)
}

// under runs the pipeline again under other rules. The parameter `in` holds the inputs of p.
func (p *pipelineOutput) under(ctx context.Context, in *inputs, rules ruleSet) (*pipelineOutput, error) {
	defer func(current ruleSet) { in.ruleSet = current }(in.ruleSet)
	in.ruleSet = rules

	again, err := p.rerun(ctx, nil, nil)
	if err != nil {
		return nil, err
	}
	again.chart, again.warnings = p.chart, p.warnings
	return again, nil
}

// withoutQuotes returns values as the YAML encoder writes them, which quotes only what YAML requires.
func withoutQuotes(values string) string {
	var fields map[string]any
	if fileutil.LargeYAML.Read([]byte(values)).UnmarshalV2(&fields) != nil || len(fields) == 0 {
		return values
	}
	text, _ := yaml2.Marshal(fields) // cannot fail: the fields were decoded from YAML
	return string(text)
}
