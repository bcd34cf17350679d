package definition

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"

	yaml2 "go.yaml.in/yaml/v2"
	yaml3 "go.yaml.in/yaml/v3"

	"example.com/fairlead/internal/pkg/fileutil"
)

// maxBytes limits the size of a file, because Kubernetes cannot store a larger object.
const maxBytes = 1 << 20

// document holds a file that was parsed twice. The fields `json` and `value` hold its content as Helm and kubectl
// read it: by the rules of YAML 1.1, where an unquoted yes is a boolean. The field `node` holds its syntax tree,
// which has the line numbers.
type document struct {
	json  []byte
	value any
	node  *yaml3.Node
}

// format has the advice that differs between the kinds of file.
type format struct{ ifEmpty, ifSeveral string }

var (
	definitionFormat = format{ifEmpty: "a definition requires name, namespace, and helm, git or oci", ifSeveral: "use one file per add-on"}
	clustersFormat   = format{ifEmpty: "it requires a list named clusters", ifSeveral: "list all clusters in one document"}
)

// readDocument parses a file. After a syntax error, it also reports the invisible characters that may have caused it.
func readDocument(file string, data []byte, f format) (*document, error) {
	doc, err := parseDocument(data, f)
	if err != nil {
		found := newProblems(file)
		found.checkIndentation(data)

		return nil, errors.Join(found.err(), fmt.Errorf("%s: %w", file, err))
	}

	return doc, nil
}

func parseDocument(data []byte, f format) (*document, error) {
	if len(data) > maxBytes {
		return nil, fmt.Errorf("the file is larger than %d MiB", maxBytes>>20)
	}

	text := fileutil.ConfigYAML.Read(data)

	node, err := onlyNode(text, f)
	if err != nil {
		return nil, err
	}
	doc := &document{node: node}

	doc.json, err = text.JSON()
	if err != nil {
		return nil, err
	}
	doc.value, err = decode(doc.json)
	return doc, err
}

// onlyNode returns the root node of the file's single YAML document.
func onlyNode(text fileutil.CheckedYAML, f format) (*yaml3.Node, error) {
	decoder, err := text.Decoder()
	if err != nil {
		return nil, err
	}

	var first, next yaml3.Node
	switch err := decoder.Decode(&first); {
	case errors.Is(err, io.EOF):
		return nil, errors.New("the file is empty: " + f.ifEmpty)
	case err != nil:
		return nil, err
	}
	for {
		switch err := decoder.Decode(&next); {
		case errors.Is(err, io.EOF):
			return first.Content[0], nil
		case err != nil:
			return nil, err
		case next.Content[0].Tag != "!!null": // a trailing --- is harmless
			return nil, fmt.Errorf("a second document begins in line %d: %s", next.Line, f.ifSeveral)
		}
	}
}

// decode parses JSON and keeps numbers as json.Number, so that they lose no precision.
func decode(data []byte) (any, error) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var value any
	err := decoder.Decode(&value)
	return value, err
}

// yamlOf converts a JSON object to YAML with sorted keys, so that equivalent files produce the same Addon. It
// returns "" for an empty object. Variables keep the quotes that they have in `written`, the object's syntax tree.
func yamlOf(raw json.RawMessage, written *yaml3.Node) (string, error) {
	if len(raw) == 0 {
		return "", nil
	}
	value, err := decode(raw)
	if err != nil {
		return "", err
	}
	values, _ := value.(map[string]any)
	if len(values) == 0 {
		return "", nil
	}
	var quoted quotes
	text, err := yaml2.Marshal(quoted.mark(nativeNumbers(values), written))
	return quoted.restore(string(text)), err
}

// nativeNumbers replaces each json.Number in v with a Go number, in place, so that YAML encodes it as a number.
func nativeNumbers(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for key, value := range v {
			v[key] = nativeNumbers(value)
		}
	case []any:
		for i, value := range v {
			v[i] = nativeNumbers(value)
		}
	case json.Number:
		return number(v)
	}
	return v
}

func number(n json.Number) any {
	if i, err := strconv.ParseInt(n.String(), 10, 64); err == nil {
		return i
	}
	if u, err := strconv.ParseUint(n.String(), 10, 64); err == nil {
		return u
	}
	f, _ := n.Float64() // the JSON decoder has validated it
	return f
}
