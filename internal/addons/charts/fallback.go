package charts

import (
	"context"
	"errors"
	"io"
	"os"

	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/fileutil"
)

// maxWholeIndex bounds an index that is parsed in memory, which takes many times its size.
const maxWholeIndex = 32 << 20

// wholeIndex is the result of parsing a Helm repository's index.
type wholeIndex struct {
	// charts has the versions of each chart. It is nil if the index is invalid or larger than maxWholeIndex.
	charts map[string][]release
	// refusal is the error of fileutil.LargeYAML.Read.
	refusal error
}

// parseWhole is the fallback for an index that the streaming scanner rejected with scanErr. It loads the whole
// index with Helm's YAML parser, which also handles anchors and explicit keys. If that fails too, it returns
// scanErr.
func (f *Fetcher) parseWhole(ctx context.Context, digest, chart string, scanErr error) ([]release, error) {
	index, err := f.parseFlights.Join(ctx, digest, f.Limits.Total, func(context.Context) (wholeIndex, error) {
		if cached, ok := f.parsed.Get(digest); ok {
			return cached.(wholeIndex), nil
		}
		file, err := f.files.open(digest)
		if err != nil {
			return wholeIndex{}, fetch.Temporary("read the index: %w", err)
		}
		index := decodeIndex(file)
		f.parsed.Add(digest, index)
		return index, file.Close()
	})
	switch {
	case err != nil:
		return nil, err
	case errors.Is(index.refusal, fileutil.ErrYAMLLimit):
		return nil, fetch.Permanent("the index cannot be read one version at a time (%w), and as a whole %w", scanErr, index.refusal)
	case index.charts == nil:
		return nil, scanErr
	case index.charts[chart] == nil:
		return nil, errNoChart
	}

	return index.charts[chart], nil
}

func decodeIndex(file *os.File) wholeIndex {
	if info, err := file.Stat(); err != nil || info.Size() > maxWholeIndex {
		return wholeIndex{}
	}
	data, err := io.ReadAll(file)
	if err != nil {
		return wholeIndex{}
	}

	text := fileutil.LargeYAML.Read(data)
	if text.Err != nil {
		return wholeIndex{refusal: text.Err}
	}

	var index struct {
		APIVersion string               `yaml:"apiVersion"`
		Entries    map[string][]release `yaml:"entries"`
	}
	// Like Helm, reject duplicate keys and require apiVersion.
	if text.UnmarshalV2Strict(new(any)) != nil || text.UnmarshalV2(&index) != nil || index.APIVersion == "" {
		return wholeIndex{}
	}

	return wholeIndex{charts: index.Entries}
}
