package charts

import (
	"context"
	"io"
	"os"

	"go.yaml.in/yaml/v2"

	"example.com/fairlead/internal/pkg/fetch"
)

// maxWholeIndex bounds an index that is parsed in memory, which takes many times its size.
const maxWholeIndex = 32 << 20

// wholeIndex maps each chart in a Helm repository's index to the entries of its versions. It is nil if the index
// is invalid or larger than maxWholeIndex.
type wholeIndex map[string][]release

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
			return nil, fetch.Temporary("read the index: %w", err)
		}
		index := decodeIndex(file)
		f.parsed.Add(digest, index)
		return index, file.Close()
	})
	switch {
	case err != nil:
		return nil, err
	case index == nil:
		return nil, scanErr
	case index[chart] == nil:
		return nil, errNoChart
	}
	return index[chart], nil
}

func decodeIndex(file *os.File) wholeIndex {
	if info, err := file.Stat(); err != nil || info.Size() > maxWholeIndex {
		return nil
	}
	data, err := io.ReadAll(file)
	if err != nil {
		return nil
	}
	var index struct {
		APIVersion string     `yaml:"apiVersion"`
		Entries    wholeIndex `yaml:"entries"`
	}
	// Like Helm, reject duplicate keys and require apiVersion.
	if yaml.UnmarshalStrict(data, new(any)) != nil || yaml.Unmarshal(data, &index) != nil || index.APIVersion == "" {
		return nil
	}
	return index.Entries
}
