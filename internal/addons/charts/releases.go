package charts

import (
	"io"
	"regexp"
	"strconv"
	"strings"

	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/fileutil"
)

// release is the index entry of one chart version.
type release struct {
	Version string   `yaml:"version" json:"version"`
	URLs    []string `yaml:"urls" json:"urls"`
	Digest  string   `yaml:"digest" json:"digest"`
}

// releases reads the versions of one chart from a repository index, parsing at most limit bytes at a time. `known`
// maps each chart's name to its position in the index.
func releases(index io.ReaderAt, known map[string]*block, chart string, limit int64) ([]release, error) {
	b := known[chart]
	switch {
	case b == nil:
		return nil, errNoChart
	case b.duplicateLine > 0:
		return nil, errorAt(b.duplicateLine, "chart %q is defined twice", chart)
	case b.inline:
		return parseSection(index, b.section, true, limit)
	}
	sections, err := b.versions(index)
	if err != nil {
		return nil, err
	}
	var all []release
	for _, part := range sections {
		some, err := parseSection(index, part, false, limit)
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

// parseSection decodes the chart versions in a section, which is a range of lines in the index. If withName is
// set, the section starts with the chart's name.
func parseSection(index io.ReaderAt, part section, withName bool, limit int64) ([]release, error) {
	size := part.end - part.start
	if size > limit {
		return nil, errorAt(part.line, "this version's index entry is %d MiB; the limit is %d MiB", size>>20, limit>>20)
	}
	text := make([]byte, size)
	if _, err := index.ReadAt(text, part.start); err != nil {
		return nil, fetch.Temporary("read the index: %w", err)
	}

	var list []release
	named := map[string][]release{}
	into := any(&list)
	if withName {
		into = &named
	}

	if err := fileutil.ConfigYAML.Read(text).UnmarshalV3(into); err != nil {
		return nil, yamlError(err, part.line)
	}
	for _, versions := range named {
		list = append(list, versions...)
	}
	return list, nil
}

// errorLine extracts the line number and the message from an error of the YAML parser.
var errorLine = regexp.MustCompile(`(?s)line (\d+): (.*)`)

// yamlError converts the YAML parser's error for one section of an index to an error whose line number refers to
// the whole index. The parameter first is the line on which the section starts.
func yamlError(err error, first int) error {
	text := strings.TrimPrefix(err.Error(), "yaml: ")
	if strings.HasPrefix(text, "unknown anchor") {
		return errorAt(first, "the chart refers to an anchor elsewhere in the index, which is not supported: %s", text)
	}
	if found := errorLine.FindStringSubmatch(text); found != nil {
		if n, err := strconv.Atoi(found[1]); err == nil {
			return errorAt(first+n-1, "%s", found[2])
		}
	}
	return errorAt(first, "%s", text)
}
