package source

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/manifest"
)

// Content returns a fingerprint of the add-on's files in the repository, for the caller to hash. It changes with
// every commit that could change the add-on's rendered objects. Content builds the folder without a cluster,
// decryption keys or the network, so it fails for a kustomization with remote resources or helmCharts.
// A missing folder has a constant fingerprint, so that only the commit that removed it counts as a change.
//
// A GitSync compares fingerprints to decide which commit to pin an Addon to. The same spec and files must
// therefore give the same fingerprint in every Fairlead version.
func Content(ctx context.Context, spec *addons.AddonSpec, repository fs.FS) (content []byte, _ error) {
	chartDir, dir, err := layout(spec.Source, repository)
	if err != nil {
		return nil, err
	}
	if chartDir != "" {
		chart, err := folder.Chart(ctx, repository, chartDir)
		if err != nil {
			return nil, err
		}
		content = []byte(chart.Digest())
	}
	if dir != "" {
		p := pipeline{pipelineOutput: pipelineOutput{spec: *spec}, in: &inputs{}, repository: repository}

		p.in.redact = func(_ string, ciphertext []byte) { content = append(content, ciphertext...) }
		if err := p.build(ctx, dir); err != nil {
			// ReadFile follows symlinks in the path, unlike fs.Stat.
			if _, readErr := folder.ReadFile(ctx, repository, dir); errors.Is(readErr, fs.ErrNotExist) {
				return []byte("no such folder"), nil
			}
			return nil, err
		}
		objects, err := manifest.Encode(manifest.Set{Objects: p.folder.Objects})
		if err != nil {
			return nil, err
		}
		content = append(content, objects...)
	}
	return appendValuesFiles(ctx, content, spec.ValuesFiles, repository)
}

func appendValuesFiles(ctx context.Context, content []byte, names []string, repository fs.FS) ([]byte, error) {
	for _, name := range names {
		if strings.HasPrefix(name, addons.ChartFilePrefix) {
			continue
		}
		data, err := folder.ReadFile(ctx, repository, name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		content = fmt.Appendf(content, "%q %t %d\n%s", name, err == nil, len(data), data)
	}
	return content, nil
}
