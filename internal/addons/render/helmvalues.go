package render

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/yaml"

	"example.com/fairlead/internal/pkg/fileutil"
)

// This file splits values files into the documents that Helm 3 or Helm 4 would read.

// IgnoredDocumentsFormat is the warning for a file whose later documents are ignored. Its argument names the file.
const IgnoredDocumentsFormat = "%s has several YAML documents, and Helm 3 reads only the first: merge them, or set the Helm version to v4.0.0 or later"

// IsHelm4 reports whether a version, such as v4.2.0, is that of Helm 4 or later.
func IsHelm4(version string) bool {
	first, _, _ := strings.Cut(strings.TrimPrefix(version, "v"), ".")
	major, err := strconv.Atoi(first)
	return err == nil && major >= 4
}

// ValuesDocuments returns the texts to parse and merge, in order. Helm 3 reads only the first document of a file, and
// `ignored` reports whether there are others. Invalid YAML is returned for the caller's parser to reject.
func ValuesDocuments(text []byte, helm4 bool) (documents [][]byte, ignored bool) {
	several := fileutil.RequireSingleDocument(text) != nil
	if !several || !helm4 {
		return [][]byte{text}, several
	}
	// The reader can lose a last line that has no line break.
	terminated := strings.TrimSuffix(string(text), "\n") + "\n"
	reader := yaml.NewYAMLReader(bufio.NewReader(strings.NewReader(terminated)))
	for {
		document, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return documents, false
		}
		if err != nil { // text follows a separator on its line
			return [][]byte{text}, true
		}
		documents = append(documents, bytes.Clone(document))
	}
}
