package render

import (
	"cmp"
	"fmt"
	"slices"

	"helm.sh/helm/v3/pkg/release"

	"example.com/fairlead/internal/addons/manifest"
)

// Set parses the rendered chart into objects and hooks, in the order in which Helm creates them. It omits test
// hooks, unless the chart was rendered with Request.AllHooks.
func (r *Result) Set() (manifest.Set, error) {
	set, err := r.set()
	return set, redactError(err, r.secrets)
}

func (r *Result) set() (manifest.Set, error) {
	var set manifest.Set
	for _, d := range r.crds {
		objects, err := manifest.ParseHelm(d.source, d.text)
		if err != nil {
			return manifest.Set{}, err
		}
		for _, o := range objects {
			o.CRD = true
			// Subcharts may ship the same CRD. Helm installs the first and skips the rest.
			if !slices.ContainsFunc(set.Objects, func(first manifest.Object) bool { return first.ID() == o.ID() }) {
				set.Objects = append(set.Objects, o)
			}
		}
	}
	for _, d := range r.documents {
		objects, err := manifest.ParseHelm(d.source, d.text)
		if err != nil {
			return manifest.Set{}, err
		}
		for _, o := range objects {
			set.Objects = append(set.Objects, manifest.WarnOfHookInChart(o))
		}
	}
	var err error
	set.Hooks, err = hooksOf(r.hooks, r.allHooks)
	return set, err
}

func hooksOf(all []*release.Hook, withTests bool) ([]manifest.Hook, error) {
	inOrder := slices.Clone(all)
	// The hooks arrive sorted by kind, and the stable sort preserves that order for equal weights and names.
	slices.SortStableFunc(inOrder, func(a, b *release.Hook) int {
		return cmp.Or(cmp.Compare(a.Weight, b.Weight), cmp.Compare(a.Name, b.Name))
	})
	var hooks []manifest.Hook
	for _, h := range inOrder {
		hookEvents := slices.DeleteFunc(convert[manifest.Event](h.Events), func(e manifest.Event) bool { return !slices.Contains(supportedEvents, e) })
		if len(hookEvents) == 0 && !withTests {
			continue
		}
		objects, err := manifest.ParseHelm(h.Path, h.Manifest)
		if err != nil {
			return nil, fmt.Errorf("hook %s: %w", h.Name, err)
		}
		for _, o := range objects { // several, if the hook is a List
			hooks = append(hooks, manifest.Hook{
				Object: o, Events: hookEvents, Weight: h.Weight, DeletePolicies: policiesOf(h), LogPolicies: convert[manifest.LogPolicy](h.OutputLogPolicies),
			})
		}
	}
	return hooks, nil
}

// supportedEvents are the events for which hooks run.
var supportedEvents = []manifest.Event{
	manifest.PreInstall, manifest.PostInstall, manifest.PreUpgrade,
	manifest.PostUpgrade, manifest.PreDelete, manifest.PostDelete,
	manifest.PreRollback, manifest.PostRollback,
}

// policiesOf returns the delete policies of h, or Helm's default policy if h lists none. As in Helm, a hook that
// lists only unknown policies does not get the default.
func policiesOf(h *release.Hook) []manifest.DeletePolicy {
	if len(h.DeletePolicies) == 0 {
		return []manifest.DeletePolicy{manifest.BeforeHookCreation}
	}
	return convert[manifest.DeletePolicy](h.DeletePolicies)
}

func convert[To, From ~string](in []From) (out []To) {
	for _, s := range in {
		out = append(out, To(s))
	}
	return out
}
