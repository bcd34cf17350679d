package checker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/checkout"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/pkg/fetch"
)

// This file runs the checks that need no download on an edit, before the API commits it.

// position matches the parts of an error that change when an edit moves the mistake.
var position = regexp.MustCompile(`:\d+|line \d+|\[\d+\]`)

// Edit is a change to one definition file.
type Edit struct {
	// Tip is the commit that the edit is based on.
	Tip  *checkout.Checkout
	Path string
	// Before is nil for a new file.
	Before, After []byte
	// Capabilities are those of Tip's cluster, or zero if they are unknown.
	Capabilities render.Capabilities

	// renders caches the errors of a render by its inputs, because most clusters get the same definition.
	renders map[string][]error
}

// IntroducedError returns the first error that the edit causes in any cluster, or nil. An error that the definitions had
// before does not count, so that it blocks no unrelated edit.
func (e *Edit) IntroducedError(ctx context.Context) error {
	e.renders = map[string][]error{}
	c := &Check{Renderer: &source.Offline{}}
	before := e.versionWith(e.Before)
	after := e.versionWith(e.After)

	var clusters []string

	for _, entry := range after.clusters.All {
		if entry.Err == nil && after.usesClusters() {
			clusters = append(clusters, entry.Name)
		}
	}

	if clusters == nil {
		return e.compare(ctx, c.newTree(before, before.definitions), c.newTree(after, after.definitions))
	}

	for _, cluster := range clusters {
		now := c.treeFor(after, cluster, nil, nil)
		if err := e.compare(ctx, c.treeFor(before, cluster, nil, now), now); err != nil {
			return fmt.Errorf("in cluster %s: %w", cluster, err)
		}
	}

	return nil
}

// versionWith returns the definitions of Tip with another text of the edited file.
func (e *Edit) versionWith(text []byte) *version {
	edited := *e.Tip
	edited.Unselected = nil
	edited.Files = slices.DeleteFunc(e.Tip.Definitions(), func(f checkout.File) bool { return f.Path == e.Path })

	if text != nil {
		edited.Files = append(edited.Files, e.Tip.Resolve(e.Tip.FS, e.Path, text))
	}

	indexed := edited.Resolved(nil, "", func(f *checkout.File) checkout.File { return *f })

	return newVersion(indexed, e.Tip.FS, checkout.ReadClusters(e.Tip.FS, e.Tip.ClustersFile))
}

// compare returns the first error of one cluster that is new.
func (e *Edit) compare(ctx context.Context, before, after *tree) error {
	found := e.errorsOf(ctx, after)
	if len(found) == 0 {
		return nil
	}

	// An error can list several mistakes, of which the edit may have fixed some.
	linesOf := func(err error) []string { return strings.Split(position.ReplaceAllString(fmt.Sprint(err), ""), "\n") }
	known := linesOf(errors.Join(e.errorsOf(ctx, before)...))

	for _, err := range found {
		if slices.ContainsFunc(linesOf(err), func(line string) bool { return !slices.Contains(known, line) }) {
			return err
		}
	}

	return nil
}

// errorsOf runs each check on its own, so that an earlier mistake does not hide a new one of another kind.
func (e *Edit) errorsOf(ctx context.Context, t *tree) (found []error) {
	alone := *t
	alone.addons = slices.DeleteFunc(slices.Clone(t.addons), func(a *addon) bool { return a.Path != e.Path })

	if len(alone.addons) > 0 && alone.addons[0].Err != nil {
		return []error{alone.addons[0].Err}
	}

	valid := t.valid()

	// The edit can also break another add-on, by taking its dependency out of a cluster.
	for _, check := range []func(){alone.checkLists, alone.checkHealthChecks, t.checkTogether} {
		check()

		for _, a := range valid {
			if a.Err != nil && a.Path != e.Path {
				a.Err = fmt.Errorf("%s: %w", a.Path, a.Err)
			}

			found = append(found, a.Err)
			a.Err = nil
		}
	}

	for _, a := range alone.addons {
		found = append(found, e.renderErrors(ctx, t, a)...)
	}

	return slices.DeleteFunc(found, func(err error) bool { return err == nil })
}

func (e *Edit) renderErrors(ctx context.Context, t *tree, a *addon) []error {
	if isHere := t.cluster == "" || t.cluster == e.Tip.Cluster; isHere && e.Capabilities.KubeVersion != "" {
		t.capabilities = e.Capabilities
	}

	inputs, _ := json.Marshal([]any{a.Definition, t.capabilities}) // all of it was decoded from YAML
	if found, cached := e.renders[string(inputs)]; cached {
		return found
	}

	e.renders[string(inputs)] = t.renderLocalParts(ctx, a)

	return e.renders[string(inputs)]
}

// renderLocalParts renders an add-on. If that fails, it tries again with an empty chart in place of a downloaded one, and then
// also without the git source or the artifact. Those renders still apply the values, variables and patches.
func (t *tree) renderLocalParts(ctx context.Context, a *addon) (found []error) {
	reduced := *a
	reduced.Definition = new(*a.Definition)
	spec := &reduced.Definition.Spec

	// The cluster may have variables that make a patch valid.
	readsVariables := spec.Substitute != nil && len(spec.Substitute.From) > 0
	spec.Patches = slices.Clone(spec.Patches)

	for i, patch := range spec.Patches {
		if readsVariables && strings.Contains(patch.Patch, "$") {
			spec.Patches[i].Patch = ""
		}
	}

	lacksValues := readsVariables || len(spec.ValuesFrom) > 0 || spec.Decryption != nil
	withChart := source.Offline{NoRemotes: true, Renderer: localChart{lacksValues: lacksValues}}
	withoutChart := source.Offline{NoRemotes: true, Chart: &source.Package{}, Renderer: emptyChart{}}

	renders := func(renderer *source.Offline) bool {
		t.Renderer = renderer
		_, err := t.renderOne(ctx, &reduced)

		isUnknown := errors.Is(err, source.ErrNoNetwork) || errors.Is(err, git.ErrSubmodule) || errors.Is(err, fetch.ErrTemporary)
		if err != nil && !isUnknown {
			found = append(found, err)
		}

		return err == nil
	}

	if renders(&withChart) {
		return nil
	}

	hasChart := spec.Source.Helm != nil
	spec.Source.Helm = &addons.HelmSource{}
	spec.ValuesFiles = slices.DeleteFunc(slices.Clone(spec.ValuesFiles), func(name string) bool { return strings.HasPrefix(name, addons.ChartFilePrefix) })

	if hasChart && renders(&withoutChart) {
		return found
	}

	spec.Source = addons.AddonSource{Helm: spec.Source.Helm}
	spec.ValuesFiles = nil

	renders(&withoutChart)

	return found
}

// localChart is a source.Renderer that returns source.ErrNoNetwork if the result depends on the cluster. A failure then says
// nothing about the definition, and unlike a failed check, a refused edit cannot be overridden.
type localChart struct{ lacksValues bool }

func (c localChart) Chart(ctx context.Context, archive []byte, req render.Request) (manifest.Set, []render.Answer, render.Digest, error) {
	if c.lacksValues {
		return manifest.Set{}, nil, render.Digest{}, source.ErrNoNetwork
	}

	var lookedUp atomic.Bool

	req.Lookup = func(context.Context, render.Question) (map[string]any, error) {
		lookedUp.Store(true)
		return nil, nil // that is how a render.Lookup finds nothing
	}

	result, err := render.IsolatedRenderer{}.Render(ctx, archive, req)
	if err != nil && lookedUp.Load() {
		err = source.ErrNoNetwork
	}

	return result.Set, nil, render.Digest{}, err
}

// emptyChart is a source.Renderer that renders nothing.
type emptyChart struct{}

func (emptyChart) Chart(context.Context, []byte, render.Request) (manifest.Set, []render.Answer, render.Digest, error) {
	return manifest.Set{}, nil, render.Digest{}, nil
}
