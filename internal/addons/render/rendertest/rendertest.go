// Package rendertest packages charts and renders them in-process for tests.
package rendertest

import (
	"context"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
)

// InProcess renders charts in this process, which crashes if a chart overflows the stack.
type InProcess struct{}

// Chart renders the chart of an archive.
func (InProcess) Chart(ctx context.Context, archive []byte, req render.Request) (manifest.Set, []render.Answer, render.Digest, error) {
	packed, err := render.Archive(archive)
	if err != nil {
		return manifest.Set{}, nil, render.Digest{}, err
	}

	digest, err := req.Digest(render.ArchiveDigest(archive))
	if err != nil {
		return manifest.Set{}, nil, render.Digest{}, err
	}
	result, err := render.Chart(ctx, packed, req)
	if err != nil {
		return manifest.Set{}, nil, render.Digest{}, err
	}

	if req.Replay != nil {
		req.Replay.Draws = result.Draws
	}

	set, err := result.Set()
	return set, result.Answers, digest, err
}
