package render

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"helm.sh/helm/v3/pkg/chart"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/engine"
	"helm.sh/helm/v3/pkg/releaseutil"

	"example.com/fairlead/internal/addons/mask"
)

// ErrPanic means that Helm panicked while rendering.
var ErrPanic = errors.New("rendering the chart panicked")

// Chart renders the chart for the release that req describes.
//
// A template cannot be interrupted. When ctx is done, Chart returns its error, but a looping template keeps
// running and allocating in the background. A template that includes itself fails at 1,000 levels. One that
// calls tpl on itself overflows the stack and crashes the process, as it does in Helm, so render untrusted
// charts in a subprocess.
func Chart(ctx context.Context, source *Source, req Request) (*Result, error) {
	type outcome struct {
		result *Result
		err    error
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	done := make(chan outcome, 1)
	go func() {
		result, err := renderSafely(ctx, source, req)
		done <- outcome{result, redactError(err, mask.New(req.Secrets))}
	}()
	select {
	case o := <-done:
		return o.result, o.err
	case <-ctx.Done():
		return nil, fmt.Errorf("render the chart for release %s: interrupted: %w", req.Release, context.Cause(ctx))
	}
}

func renderSafely(ctx context.Context, source *Source, req Request) (result *Result, err error) {
	defer func() {
		if r := recover(); r != nil {
			result, err = nil, fmt.Errorf("release %s: %w: %v", req.Release, ErrPanic, r)
		}
	}()
	return renderExactly(ctx, source, req)
}

func renderWith(ctx context.Context, source *Source, req Request) (*Result, error) {
	if err := chartutil.ValidateReleaseName(req.Release); err != nil {
		return nil, fmt.Errorf("release name %q: %w", req.Release, err)
	}
	if req.Lookup != nil && req.Hash == nil {
		return nil, fmt.Errorf("release %s: %w", req.Release, errNoHash)
	}
	c, err := source.parse()
	if err != nil {
		return nil, err
	}

	if req.Replay != nil {
		req.Replay.instrument(c)
	}

	values := req.Values
	if values == nil {
		values = map[string]any{}
	}
	if err := prepareValues(c, values, req); err != nil {
		return nil, err
	}
	if err := source.checkDependenciesDeep(c); err != nil {
		return nil, err
	}
	top, err := templateContext(c, values, req)
	if err != nil {
		return nil, err
	}

	caps, _ := top["Capabilities"].(*chartutil.Capabilities) // templateContext has set it
	watched := watch(caps)
	top["Capabilities"] = watched

	recorder := newRecorder(ctx, req)
	files, err := execute(c, top, recorder)
	if err != nil {
		return nil, fmt.Errorf("chart %s: %w", c.Name(), explainHelmVersion(err, c, req))
	}
	result, err := newResult(c, files)
	if err != nil {
		return nil, err
	}
	result.Answers, result.secrets, result.allHooks = recorder.answers(), mask.New(req.Secrets), req.AllHooks
	result.MissingAPIs = watched.APIVersions.missing()
	result.Draws = recorder.interceptor.draws

	return result, nil
}

// prepareValues removes the disabled dependencies of c, and prepares its default values for merging with `values`.
func prepareValues(c *chart.Chart, values map[string]any, req Request) error {
	helm4 := IsHelm4(req.HelmVersion) && !req.Helm3Values
	if helm4 {
		if err := mergeDocuments(c); err != nil {
			return err
		}
	}
	if err := chartutil.ProcessDependenciesWithMerge(c, values); err != nil {
		return fmt.Errorf("dependencies of chart %s: %w", c.Name(), err)
	}
	if helm4 {
		dropNullDefaults(c, values)
	}
	return nil
}

// templateContext builds and validates the top-level template context.
func templateContext(c *chart.Chart, values map[string]any, req Request) (chartutil.Values, error) {
	caps, err := req.forHelm()
	if err != nil {
		return nil, err
	}
	if req.HelmVersion != "" {
		caps.HelmVersion.Version = "v" + strings.TrimPrefix(req.HelmVersion, "v")
	}
	if req.OwnAPIs {
		caps.APIVersions = append(caps.APIVersions[:len(caps.APIVersions):len(caps.APIVersions)], ownAPIs(c)...)
	}
	options := chartutil.ReleaseOptions{
		Name: req.Release, Namespace: req.Namespace, Revision: max(req.Revision, 1), IsInstall: !req.Upgrade, IsUpgrade: req.Upgrade,
	}
	top, err := chartutil.ToRenderValuesWithSchemaValidation(c, values, options, caps, true)
	if err != nil {
		return nil, fmt.Errorf("values of chart %s: %w", c.Name(), err)
	}
	all, err := top.Table("Values")
	if err != nil {
		return nil, fmt.Errorf("values of chart %s: %w", c.Name(), err)
	}
	if !req.SkipSchemaValidation {
		if err := validate(c, all); err != nil {
			return nil, fmt.Errorf("values failed schema validation (skipSchemaValidation disables it): %w", err)
		}
	}
	if wanted := c.Metadata.KubeVersion; wanted != "" && !chartutil.IsCompatibleRange(wanted, caps.KubeVersion.Version) {
		return nil, fmt.Errorf("chart %s requires Kubernetes %s, but the cluster runs %s", c.Name(), wanted, caps.KubeVersion.Version)
	}
	return top, nil
}

func execute(c *chart.Chart, top chartutil.Values, r *recorder) (map[string]string, error) {
	if r.req.Lookup == nil && r.req.Replay == nil {
		return engine.Render(c, top)
	}
	return engine.RenderWithClientProvider(c, top, r)
}

// notesFile is the name suffix of Helm's usage notes. Such a file is not a manifest, whichever folder it is in.
const notesFile = "NOTES.txt"

// newResult splits the rendered files into documents, in Helm's order.
func newResult(c *chart.Chart, files map[string]string) (*Result, error) {
	for name := range files {
		if strings.HasSuffix(name, notesFile) {
			delete(files, name)
		}
	}
	hooks, manifests, err := releaseutil.SortManifests(files, nil, releaseutil.InstallOrder)
	if err != nil {
		return nil, fmt.Errorf("chart %s: %w", c.Name(), err)
	}
	result := &Result{Name: c.Name(), Version: c.Metadata.Version, hooks: hooks}
	for _, crd := range c.CRDObjects() {
		result.crds = append(result.crds, document{source: crd.Filename, text: string(crd.File.Data)})
	}
	for _, m := range manifests {
		result.documents = append(result.documents, document{source: m.Name, text: m.Content})
	}
	return result, nil
}
