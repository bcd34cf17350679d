package render

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"

	"helm.sh/helm/v3/pkg/chart/loader"
)

// Source holds a chart's files and is safe for concurrent use. Each render parses them again,
// because Helm modifies the chart.
type Source struct {
	files []*loader.BufferedFile
	// dir is the directory that the chart was loaded from, or "" for an archive.
	dir string
}

// Archive loads a packaged chart. Nested archives count towards Helm's size limits.
func Archive(data []byte) (*Source, error) {
	if err := checkSize(data); err != nil {
		return nil, fmt.Errorf("unpack the chart: %w", err)
	}
	files, err := loader.LoadArchiveFiles(bytes.NewReader(data))
	if errors.Is(err, gzip.ErrHeader) {
		return nil, errors.New("unpack the chart: not a gzipped archive: use a .tgz created by `helm package`")
	}
	if err != nil {
		return nil, fmt.Errorf("unpack the chart: %w", err)
	}

	return &Source{files: files}, nil
}

// ArchiveDigest identifies a packaged chart. It is the SHA-256 that repositories publish.
func ArchiveDigest(data []byte) string {
	sum := sha256.Sum256(data)
	return "sha256:" + hex.EncodeToString(sum[:])
}

// Directory loads an unpacked chart. It follows symlinks, so dir must be trusted.
func Directory(dir string) (*Source, error) {
	c, err := loader.LoadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("load the chart in %s: %w", dir, err)
	}
	s := &Source{dir: filepath.Clean(dir), files: make([]*loader.BufferedFile, 0, len(c.Raw))}
	for _, f := range c.Raw { // sorted by name
		s.files = append(s.files, &loader.BufferedFile{Name: f.Name, Data: f.Data})
	}
	if err := checkFiles(s.files); err != nil {
		return nil, fmt.Errorf("load the chart in %s: %w", dir, err)
	}
	return s, nil
}

// Files returns the chart's files by path, relative to its Chart.yaml.
func (s *Source) Files() map[string][]byte {
	files := make(map[string][]byte, len(s.files))
	for _, f := range s.files {
		files[f.Name] = f.Data
	}
	return files
}

// ArchiveVersion returns the version in the Chart.yaml of a packaged chart.
func ArchiveVersion(data []byte) (string, error) {
	s, err := Archive(data)
	if err != nil {
		return "", err
	}
	c, err := s.parse()
	if err != nil {
		return "", err
	}
	return c.Metadata.Version, nil
}
