package manifest

import (
	"bytes"
	"fmt"
	"regexp"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// separator matches a YAML document separator. As in Helm, no line break has to follow the "---", because real
// charts produce lines such as "---apiVersion: v1".
var separator = regexp.MustCompile(`(?m)^---[ \t]*`)

var byteOrderMark = []byte("\xef\xbb\xbf")

// Parse reads the objects in YAML or JSON documents. It decodes field values as Helm and kubectl do. It replaces a
// Kubernetes list object with its items, and skips empty documents. Integers beyond int64 become float64. Parse
// accepts an object that has a generateName instead of a name; Check later rejects such an object unless it is a
// hook.
func Parse(source string, data []byte) ([]Object, error) {
	file := reader{source: source}
	if err := eachDocument(source, data, decode, file.add); err != nil {
		return nil, err
	}
	return file.objects, nil
}

// Values decodes documents that need not be Kubernetes objects. Unlike Parse, it does not flatten lists. With
// an error, it also returns the documents before the invalid one.
func Values(source string, data []byte) ([]any, error) {
	var values []any
	err := eachDocument(source, data, decode, func(value any) error {
		values = append(values, value)
		return nil
	})
	return values, err
}

// eachDocument decodes each document in data with `read`, and passes every non-empty result to `visit`. The whole
// file may contain at most maxValues values after YAML aliases are expanded. To enforce that limit, `read`
// receives a pointer to the remaining budget.
func eachDocument(source string, data []byte, read func(document, *int) (any, error), visit func(value any) error) error {
	budget := maxValues
	for i, doc := range split(data) {
		value, err := read(doc, &budget)
		if err == nil && value != nil {
			err = visit(value)
		}
		if err != nil {
			return fmt.Errorf("%s: document %d (line %d): %w", source, i+1, doc.firstLine(), err)
		}
	}
	return nil
}

type document struct {
	text []byte
	// line is where the document starts in its file, counted from 1.
	line int
}

// split returns the documents of a file, omitting blank text before the first separator.
func split(data []byte) []document {
	data = bytes.TrimPrefix(data, byteOrderMark)
	var docs []document
	start, line := 0, 1
	add := func(end int) {
		text := data[start:end]
		if start > 0 || len(bytes.TrimSpace(text)) > 0 {
			docs = append(docs, document{text: text, line: line})
		}
	}
	for _, mark := range separator.FindAllIndex(data, -1) {
		add(mark[0])
		line += bytes.Count(data[start:mark[0]], []byte("\n"))
		start = mark[1]
	}
	add(len(data))
	return docs
}

// firstLine returns the line number, within the file, of d's first line that is neither blank nor a comment.
func (d document) firstLine() int {
	line := d.line
	for text := range bytes.Lines(d.text) {
		if content := bytes.TrimSpace(text); len(content) > 0 && content[0] != '#' {
			return line
		}
		line++
	}
	return d.line
}

// reader collects the objects of one file.
type reader struct {
	source  string
	objects []Object
	// warning is copied to each object of the document that is being read. It reports a duplicate YAML key.
	warning string
}

// add appends an object, or the items of a list.
func (r *reader) add(value any) error { return r.addAt(value, 0) }

func (r *reader) addAt(value any, depth int) error {
	object, isObject := value.(map[string]any)
	if !isObject {
		return fmt.Errorf("it is %s, not an object", describe(value))
	}
	items, isList, err := itemsOf(object)
	if err != nil {
		return err
	}
	if !isList {
		if err := validateObject(object); err != nil {
			return err
		}
		r.objects = append(r.objects, Object{Unstructured: &unstructured.Unstructured{Object: object}, Source: r.source, Warning: r.warning})
		return nil
	}
	if depth == maxListDepth {
		return fmt.Errorf("lists are nested more than %d deep", maxListDepth)
	}
	for i, item := range items {
		if err := r.addAt(item, depth+1); err != nil {
			return fmt.Errorf("item %d: %w", i+1, err)
		}
	}
	return nil
}
