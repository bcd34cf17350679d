package checker

import (
	"context"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/source"
)

// testRenderer is a source.Renderer whose hooks include a chart's tests.
type testRenderer struct {
	// inner is as source.Offline.Renderer.
	inner source.Renderer
	// missingAPIs is as source.Output.MissingAPIs, which only the default renderer fills.
	missingAPIs []string
}

// Chart implements source.Renderer.
func (r *testRenderer) Chart(ctx context.Context, archive []byte, req render.Request) (manifest.Set, []render.Answer, render.Digest, error) {
	req.AllHooks = true

	if r.inner != nil {
		return r.inner.Chart(ctx, archive, req)
	}

	result, err := render.IsolatedRenderer{}.Render(ctx, archive, req)
	r.missingAPIs = append(r.missingAPIs, result.MissingAPIs...)

	return result.Set, nil, render.Digest{}, err
}
