package manifest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v2"
	kjson "sigs.k8s.io/json"
)

// maxValues limits the number of values in a file after alias expansion.
const maxValues = 1_000_000

// decode parses one document, and returns nil if it is empty. budget is the number of values that the file may
// still contain; see maxValues.
//
// The values are those that sigs.k8s.io/yaml would return. That library is not used, because it loses line
// numbers. It also silently drops keys that collide as strings, such as 1 and "1", and any text after a
// document end marker.
func decode(doc document, budget *int) (any, error) {
	value, err := decodeYAML(doc.text)
	if err != nil {
		if value, ok := decodeJSON(doc.text); ok {
			return value, nil
		}
		return nil, atLine(doc, err)
	}
	value, err = toJSONValue(value, budget)
	if err != nil {
		return nil, atLine(doc, err)
	}
	return value, nil
}

// decodeYAML reads the only document of text.
func decodeYAML(text []byte) (any, error) {
	value, err := decodeOne(text, true)
	if typed := (*yaml.TypeError)(nil); errors.As(err, &typed) {
		// Strict decoding also rejects a key that overrides one from a merge key (<<), which is valid. Decode
		// leniently if there is no real duplicate.
		if parsed, dup := duplicateKey(document{text: text}); parsed && dup == nil {
			return decodeOne(text, false)
		}
	}
	return value, err
}

func decodeOne(text []byte, strict bool) (any, error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.SetStrict(strict)
	var value, more any
	if err := decoder.Decode(&value); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	switch err := decoder.Decode(&more); {
	case errors.Is(err, io.EOF):
		return value, nil
	case err != nil:
		return nil, err
	}
	return nil, errors.New("unexpected content after the end of the document: start the next one with ---")
}

// decodeJSON reads JSON that the YAML parser rejects, such as tabs or surrogate pairs.
func decodeJSON(text []byte) (any, bool) {
	var value any
	strict, err := kjson.UnmarshalStrict(text, &value)
	return value, err == nil && len(strict) == 0
}

// atLine returns err with line numbers that count from the start of the file, not of the document. To get them, it
// parses the document again, with a blank line in place of each earlier line of the file.
func atLine(doc document, err error) error {
	if _, dup := duplicateKey(doc); dup != nil {
		return dup
	}
	padded := append(bytes.Repeat([]byte("\n"), doc.line-1), doc.text...)
	if _, relocated := decodeYAML(padded); relocated != nil {
		return relocated
	}
	return err
}

// toJSONValue converts a yaml/v2 value as a JSON round trip would.
func toJSONValue(value any, budget *int) (any, error) {
	if *budget--; *budget < 0 {
		return nil, fmt.Errorf("the file has more than %d values after expanding aliases", maxValues)
	}
	switch value := value.(type) {
	case map[any]any:
		return toJSONMap(value, budget)
	case []any:
		list := make([]any, len(value))
		for i, item := range value {
			var err error
			if list[i], err = toJSONValue(item, budget); err != nil {
				return nil, err
			}
		}
		return list, nil
	case nil, bool:
		return value, nil
	case int:
		return int64(value), nil
	case string:
		if utf8.ValidString(value) {
			return value, nil
		}
	}
	return throughJSON(value)
}

func toJSONMap(value map[any]any, budget *int) (any, error) {
	object := make(map[string]any, len(value))
	for k, v := range value {
		key, err := keyText(k)
		if err != nil {
			return nil, err
		}
		if _, taken := object[key]; taken {
			return nil, fmt.Errorf("key %q is set twice in one map", key)
		}
		if object[key], err = toJSONValue(v, budget); err != nil {
			return nil, err
		}
	}
	return object, nil
}

// keyText formats a key as sigs.k8s.io/yaml does.
func keyText(key any) (string, error) {
	switch key := key.(type) {
	case string:
		return key, nil
	case int:
		return strconv.Itoa(key), nil
	case bool:
		return strconv.FormatBool(key), nil
	case float64:
		data, err := yaml.Marshal(float32(key))
		return strings.TrimSpace(string(data)), err
	}
	return "", fmt.Errorf("a key is %v (%T): put it in quotes", key, key)
}

// throughJSON converts floats, integers beyond int64, tagged timestamps and binary data.
func throughJSON(value any) (any, error) {
	data, err := json.Marshal(value)
	if err != nil {
		return nil, fmt.Errorf("a value cannot be represented in JSON: %w", err)
	}
	var changed any
	if err := kjson.UnmarshalCaseSensitivePreserveInts(data, &changed); err != nil {
		return nil, fmt.Errorf("a value cannot be represented in JSON: %w", err)
	}
	return changed, nil
}
