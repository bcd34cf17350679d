package appset

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"example.com/fairlead/internal/addons/render"
)

const localServer = "https://kubernetes.default.svc"

type generator struct {
	List     *listGenerator        `json:"list"`
	Git      *gitGenerator         `json:"git"`
	Clusters *clusterGenerator     `json:"clusters"`
	Matrix   *combination          `json:"matrix"`
	Merge    *combination          `json:"merge"`
	Selector *metav1.LabelSelector `json:"selector"`
}

type listGenerator struct {
	Elements     []params `json:"elements"`
	ElementsYAML string   `json:"elementsYaml"`
}

type clusterGenerator struct {
	Selector metav1.LabelSelector `json:"selector"`
	Values   map[string]string    `json:"values"`
	FlatList bool                 `json:"flatList"`
}

type combination struct {
	Generators []map[string]any `json:"generators"`
	MergeKeys  []string         `json:"mergeKeys"`
}

// generate runs a generator and returns its parameter sets, filtered by its selector.
func (e *expansion) generate(raw map[string]any) (all []params, err error) {
	var g generator
	if err := convert(raw, &g); err != nil {
		return nil, err
	}
	switch {
	case g.List != nil:
		all, err = e.list(g.List)
	case g.Git != nil:
		all, err = e.git(g.Git)
	case g.Clusters != nil:
		all, err = e.clusters(g.Clusters)
	case g.Matrix != nil:
		all, err = e.matrix(g.Matrix)
	case g.Merge != nil:
		all, err = e.merge(g.Merge)
	default:
		err = fmt.Errorf("%s cannot be expanded from files", strings.Join(slices.Sorted(maps.Keys(raw)), ", "))
	}
	if err != nil || g.Selector == nil {
		return all, err
	}
	return slices.DeleteFunc(all, func(p params) bool { return !matches(g.Selector, toLabels(p)) }), nil
}

// matches reports whether set satisfies selector. It does not use labels.Selector, because a selector on
// parameters may contain values that are not valid label values.
func matches(selector *metav1.LabelSelector, set labels.Set) bool {
	for key, want := range selector.MatchLabels {
		if got, found := set[key]; !found || got != want {
			return false
		}
	}
	return !slices.ContainsFunc(selector.MatchExpressions, func(r metav1.LabelSelectorRequirement) bool {
		value, found := set[r.Key]
		in := found && slices.Contains(r.Values, value)
		return !map[metav1.LabelSelectorOperator]bool{
			metav1.LabelSelectorOpIn: in, metav1.LabelSelectorOpNotIn: !in,
			metav1.LabelSelectorOpExists: found, metav1.LabelSelectorOpDoesNotExist: !found,
		}[r.Operator]
	})
}

func toLabels(p params) labels.Set {
	scalars, set := params{}, labels.Set{}
	flatten(scalars, "", p)
	for key, value := range scalars {
		set[key] = fmt.Sprint(value)
	}
	return set
}

// forTemplate returns p in the form that the template expects: nested for Go templates, and otherwise flattened
// to dotted keys.
func (e *expansion) forTemplate(p params) params {
	if e.GoTemplate {
		return p
	}
	out := params{}
	flatten(out, "", p)
	return out
}

// withValues renders the entries of a generator's "values" field and adds them to the parameter set p. The entries
// are templates that may refer to the parameters already in p.
func (e *expansion) withValues(p params, values map[string]string) (_ params, err error) {
	if len(values) == 0 {
		return p, nil
	}
	rendered := params{}
	for key, value := range values {
		if rendered[key], err = e.renderText(value, p); err != nil {
			return nil, fmt.Errorf("values.%s: %w", key, err)
		}
	}
	maps.Copy(p, e.forTemplate(params{"values": rendered}))
	return p, nil
}

func (e *expansion) list(g *listGenerator) ([]params, error) {
	more, err := fromYAML[[]params](g.ElementsYAML)
	if err != nil {
		return nil, fmt.Errorf("elementsYaml: %w", err)
	}
	var all []params
	for _, element := range g.Elements {
		all = append(all, e.forTemplate(element))
	}
	return append(all, more...), nil
}

func (e *expansion) clusters(g *clusterGenerator) ([]params, error) {
	selects := len(g.Selector.MatchLabels)+len(g.Selector.MatchExpressions) > 0
	a, err := e.ask(question{Clusters: true})
	known := slices.Clone(a.Clusters)

	switch {
	case err != nil:
		return nil, err
	case g.FlatList:
		return nil, errors.New("clusters.flatList is not supported")
	case selects && known == nil:
		return nil, errors.New("clusters.selector needs Argo CD's cluster Secrets; pass --clusters")
	case !selects && !slices.ContainsFunc(known, func(c Cluster) bool { return c.Server == localServer }):
		known = append(known, Cluster{Name: "in-cluster", Server: localServer})
	}
	var all []params
	for _, c := range known {
		if !matches(&g.Selector, c.Labels) {
			continue
		}
		p := params{"name": c.Name, "nameNormalized": normalize(c.Name), "server": c.Server, "project": ""}
		var metadata params
		if err := convert(metav1.ObjectMeta{Labels: c.Labels, Annotations: c.Annotations}, &metadata); err != nil {
			return nil, err
		}
		p["metadata"] = metadata
		p, err := e.withValues(e.forTemplate(p), g.Values)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// matrix combines two generators. The second may use the parameters of the first.
func (e *expansion) matrix(g *combination) ([]params, error) {
	if len(g.Generators) != 2 {
		return nil, errors.New("a matrix must have exactly two generators")
	}
	rows, err := e.generate(g.Generators[0])
	if err != nil {
		return nil, err
	}
	var all []params
	for _, row := range rows {
		second, err := e.interpolate(g.Generators[1], row)
		if err != nil {
			return nil, err
		}
		columns, err := e.generate(second)
		if err != nil {
			return nil, err
		}
		for _, column := range columns {
			if err := e.count(1 + len(column) + len(row)); err != nil {
				return nil, err
			}

			all = append(all, render.Merge(column, row))
		}
	}
	return all, nil
}

// interpolate renders a matrix's second generator with p, a parameter set from the first generator. An entry in
// the second generator's "values" may also use that generator's own parameters, which are not known yet. Such an
// entry is left unrendered, and withValues renders it later.
func (e *expansion) interpolate(raw map[string]any, p params) (map[string]any, error) {
	strict := *e
	strict.GoTemplateOptions = []string{"missingkey=error"}
	withoutValues, deferred := maps.Clone(raw), map[string]any{}
	for _, kind := range []string{"git", "clusters"} {
		settings, _ := raw[kind].(map[string]any)
		values, ok := settings["values"].(map[string]any)
		if !ok {
			continue
		}
		values, settings = maps.Clone(values), maps.Clone(settings)
		for key, value := range values {
			if rendered, err := strict.renderValue(value, p); err == nil {
				values[key] = rendered
			}
		}
		delete(settings, "values")
		withoutValues[kind], deferred[kind] = settings, map[string]any{"values": values}
	}
	rendered, err := e.renderMap(withoutValues, p)
	return render.Merge(rendered, deferred), err
}

// merge returns the parameter sets of the first generator, with overrides from the later generators. An override
// applies to a parameter set if both have the same value for every merge key.
func (e *expansion) merge(g *combination) ([]params, error) {
	if len(g.Generators) < 2 || len(g.MergeKeys) == 0 {
		return nil, errors.New("a merge must have mergeKeys and at least two generators")
	}
	all, err := e.generate(g.Generators[0])
	if err != nil {
		return nil, err
	}
	for _, raw := range g.Generators[1:] {
		overrides, err := e.generate(raw)
		if err != nil {
			return nil, err
		}
		for _, override := range overrides {
			for i, base := range all {
				a, b := toLabels(base), toLabels(override)
				if !slices.ContainsFunc(g.MergeKeys, func(key string) bool { return a[key] != b[key] }) {
					all[i] = render.Merge(base, override)
				}
			}
		}
	}
	return all, nil
}
