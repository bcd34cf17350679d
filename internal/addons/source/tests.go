package source

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"helm.sh/helm/v3/pkg/release"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/fileutil"
)

// Tests returns the hooks that `helm test` would run for the applied render, in order. A chart's stored render
// has no test hooks, so Tests renders them. It fails if the source no longer describes that release.
func (s *Sources) Tests(ctx context.Context, a *addons.Addon, applied storage.Render) ([]manifest.Hook, error) {
	set := applied.Set
	if applied.Release.Revision > 0 || a.Spec.Source.Helm != nil {
		ctx = account.With(ctx, a)
		in, err := s.read(ctx, a)
		if err == nil {
			set, err = s.renderAllHooks(ctx, a, in, applied)
		}
		if err != nil {
			return nil, redactError(fmt.Errorf("render the tests of %s: %w", describeSource(a), err), in.secrets)
		}
	}
	return slices.DeleteFunc(slices.Clone(set.Hooks), func(h manifest.Hook) bool { return !isTest(h) }), nil
}

func (s *Sources) renderAllHooks(ctx context.Context, a *addons.Addon, in *inputs, applied storage.Render) (_ manifest.Set, err error) {
	if in.capabilities, _, err = s.Cluster.Capabilities(ctx); err != nil {
		return manifest.Set{}, err
	}

	p, _, err := s.runPipeline(ctx, a, in, nil, []storage.Render{applied})
	if err != nil {
		return manifest.Set{}, err
	}
	if p.chart == nil {
		return manifest.Set{}, fetch.Permanent("%w", errOtherRelease)
	}
	a = a.DeepCopy()
	a.Spec.SkipHooks = false // spec.test asks for the tests, whatever happens to the other hooks
	r, err := s.newRendering(a, in, p)
	if err != nil {
		return manifest.Set{}, err
	}
	if r.contentHash() != applied.Content {
		return manifest.Set{}, fetch.Permanent("%w", errOtherRelease)
	}
	// Lookups see the applied objects, so that a test gets the release's password instead of a new one.
	view := r.newView(applied)
	view.assumed, r.req.AllHooks = applied.Set.Objects, true
	out, _, err := r.execute(ctx, r.release(max(applied.Release.Revision, 1), applied.Release.Upgrade), view)
	if err != nil {
		return manifest.Set{}, s.tracer(a, in, p, p.last).hide(ctx, err)
	}
	return out.Set, nil
}

// isTest reads the hook annotation as Helm does, which still accepts Helm 2's name for the event.
func isTest(h manifest.Hook) bool {
	return slices.ContainsFunc(strings.Split(h.GetAnnotations()[release.HookAnnotation], ","), func(event string) bool {
		event = strings.ToLower(strings.TrimSpace(event))
		return event == string(release.HookTest) || event == "test-success"
	})
}

// patchedWithTests returns the Warnings and PatchUses that the new render k would have with the chart's tests, which a
// patch may be meant for. It renders only if a patch may have matched nothing.
func (r *rendering) patchedWithTests(ctx context.Context, k storage.Render) ([]string, []harmgate.PatchUse) {
	if len(k.Warnings) == 0 || len(r.spec.Patches) == 0 {
		return k.Warnings, k.PatchUses
	}

	// The copies keep this execution from being traced in place of the real one.
	tests := *r
	tests.pipelineOutput = new(*r.pipelineOutput)
	tests.addon = r.addon.DeepCopy()
	tests.addon.Spec.SkipHooks = r.spec.SkipHooks && !r.spec.Test
	tests.req.AllHooks = true

	view := tests.newView(k)
	view.assumed = k.Set.Objects

	// A test that does not render must not hold up the sync. Tests reports the error.
	out, _, err := tests.execute(ctx, k.Release, view)
	if err != nil {
		return k.Warnings, k.PatchUses
	}

	return out.Warnings, out.PatchUses
}

// unmatchedByHooks is the counterpart of patchedWithTests for an offline render, which has the text of all hooks and so
// needs no second render. warnings are those of p.patch.
func (p *pipelineOutput) unmatchedByHooks(ctx context.Context, warnings []string, hookText []byte) []string {
	if len(warnings) == 0 || len(hookText) == 0 {
		return warnings
	}

	hooks, parseErr := manifest.ParseHelmWithin(fileutil.LargeYAML.Budget(), "hooks", string(hookText))
	placed := manifest.Place(manifest.Set{Objects: hooks}, manifest.Placement{Namespace: p.spec.Namespace, Scope: builtInScope})

	_, uses, err := p.patch(ctx, placed.Set)
	if parseErr != nil || err != nil {
		return warnings
	}

	return slices.DeleteFunc(warnings, func(warning string) bool { return !slices.Contains(unmatchedWarnings(uses), warning) })
}
