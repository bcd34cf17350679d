package charts

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"go.yaml.in/yaml/v3"

	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/fileutil"
)

// flowReleases returns the versions of a chart from a repository index that is in JSON or flow-style YAML. `limit`
// is a size in bytes. JSON is streamed, so the limit applies to each version's entry. YAML is parsed in memory, so
// the limit applies to the whole index.
func flowReleases(index io.ReaderAt, size int64, chart string, limit int64) ([]release, error) {
	found, err := jsonReleases(io.NewSectionReader(index, 0, size), chart, limit)
	if err == nil || errors.Is(err, ErrPermanent) {
		return found, err
	}
	if size > limit {
		return nil, fetch.Permanent("the index is in flow style but not JSON (%w), and is larger than %d MiB: regenerate it with `helm repo index`", err, limit>>20)
	}
	return wholeReleases(io.NewSectionReader(index, 0, size), chart)
}

// wholeReleases parses an index in memory.
func wholeReleases(index io.Reader, chart string) ([]release, error) {
	text, err := io.ReadAll(index)
	if err != nil {
		return nil, fetch.Temporary("read the index: %w", err)
	}

	var all struct {
		Entries map[string]yaml.Node `yaml:"entries"`
	}
	if err := fileutil.ConfigYAML.Read(text).UnmarshalV3(&all); err != nil {
		return nil, yamlError(err, 1)
	}
	node, ok := all.Entries[chart]
	if !ok {
		return nil, errNoChart
	}
	var found []release
	if err := node.Decode(&found); err != nil {
		return nil, yamlError(err, 1)
	}
	return found, nil
}

// jsonReleases streams a JSON index. An error that does not wrap ErrPermanent means that the index could not be
// read as JSON.
func jsonReleases(index io.Reader, chart string, limit int64) ([]release, error) {
	j := jsonIndex{reader: &boundedReader{r: index, limit: limit}}
	j.dec = json.NewDecoder(j.reader)
	var found []release
	var hasEntries, hasChart bool
	err := j.object(func(name string) error {
		if name != "entries" {
			return j.skip()
		}
		if hasEntries {
			return fetch.Permanent("entries is defined twice")
		}
		hasEntries = true
		return j.object(func(name string) (err error) {
			if name != chart {
				return j.skip()
			}
			if hasChart {
				return fetch.Permanent("chart %q is defined twice", chart)
			}
			hasChart = true
			found, err = j.releases()
			return err
		})
	})
	switch {
	case err != nil:
		return nil, err
	case !hasEntries:
		return nil, fetch.Permanent("invalid chart repository index: no entries")
	case !hasChart:
		return nil, errNoChart
	}
	return found, nil
}

// jsonIndex decodes a JSON index as a stream, buffering at most one chart version.
type jsonIndex struct {
	dec    *json.Decoder
	reader *boundedReader
}

func (j *jsonIndex) token() (json.Token, error) {
	j.reader.used = 0
	return j.dec.Token()
}

// object reads a JSON object or null. It calls visit with the name of every member, and visit must consume the
// member's value.
func (j *jsonIndex) object(visit func(name string) error) error {
	begin, err := j.token()
	if begin == nil || err != nil {
		return err
	}
	if begin != json.Delim('{') {
		return fmt.Errorf("expected an object before byte %d", j.dec.InputOffset())
	}
	for j.dec.More() {
		name, err := j.token()
		if err != nil {
			return err
		}
		if err := visit(fmt.Sprint(name)); err != nil {
			return err
		}
	}
	_, err = j.token()
	return err
}

// releases reads a JSON array of chart versions, or null.
func (j *jsonIndex) releases() ([]release, error) {
	begin, err := j.token()
	if begin == nil || err != nil {
		return nil, err
	}
	if begin != json.Delim('[') {
		return nil, fetch.Permanent("the chart has no list of versions before byte %d", j.dec.InputOffset())
	}
	var found []release
	for j.dec.More() {
		j.reader.used = 0
		var one release
		if err := j.dec.Decode(&one); err != nil {
			return nil, err
		}
		found = append(found, one)
	}
	_, err = j.token()
	return found, err
}

func (j *jsonIndex) skip() error {
	for depth := 0; ; {
		token, err := j.token()
		if err != nil {
			return err
		}
		switch token {
		case json.Delim('{'), json.Delim('['):
			depth++
		case json.Delim('}'), json.Delim(']'):
			depth--
		}
		if depth == 0 {
			return nil
		}
	}
}

// boundedReader fails once more than limit bytes have been read. Setting used to 0 restarts the count.
type boundedReader struct {
	r           io.Reader
	used, limit int64
}

func (b *boundedReader) Read(p []byte) (int, error) {
	if b.used > b.limit {
		return 0, fetch.Permanent("one value of the index is larger than %d MiB", b.limit>>20)
	}
	n, err := b.r.Read(p)
	b.used += int64(n)
	return n, err
}
