package render

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"example.com/fairlead/internal/pkg/fileutil"
)

// minExactInteger is the smallest integer that Values does not convert to a float. Helm parses all numbers as
// floats, and from this value on a float prints with an exponent: 1e+06.
const minExactInteger = 1_000_000

// errNumberRange omits the number, which may be secret.
var errNumberRange = errors.New("a number is out of range: put it in quotes")

// Values parses chart values. Numbers become floats, as in Helm, except that integers with a magnitude of
// 1,000,000 or more stay integers, so that they print without an exponent. The Chart function converts these
// integers to floats later, if rendering shows that a template relies on floats. The error may contain parts of
// the input, including secrets.
func Values(text []byte) (map[string]any, error) {
	values := map[string]any{}
	useNumber := func(d *json.Decoder) *json.Decoder {
		d.UseNumber()
		return d
	}
	if err := fileutil.ValuesYAML.Unmarshal(text, &values, useNumber); err != nil {
		return nil, fmt.Errorf("parse values: %w", err)
	}
	for k, v := range values {
		exact, err := convertNumbers(v)
		if err != nil {
			return nil, fmt.Errorf("parse values: %s: %w", k, err)
		}
		values[k] = exact
	}
	return values, nil
}

// HelmValues parses values as Helm does with its flag --values: all numbers are floats.
func HelmValues(text []byte) (map[string]any, error) {
	values := map[string]any{}
	if err := fileutil.ValuesYAML.Unmarshal(text, &values); err != nil {
		return nil, fmt.Errorf("parse values: %w", err)
	}
	return values, nil
}

// Merge returns a deep merge of two maps, as Helm merges values files. The second map takes precedence. Neither
// map is modified.
func Merge(base, over map[string]any) map[string]any {
	merged := make(map[string]any, len(base)+len(over))
	maps.Copy(merged, base)
	for k, v := range over {
		above, isMap := v.(map[string]any)
		below, wasMap := merged[k].(map[string]any)
		if isMap && wasMap {
			v = Merge(below, above)
		}
		merged[k] = v
	}
	return merged
}

// convertNumbers converts each json.Number in v as Values describes.
func convertNumbers(v any) (any, error) {
	n, ok := v.(json.Number)
	if !ok {
		return mapElements(v, convertNumbers)
	}
	i, err := strconv.ParseInt(n.String(), 10, 64)
	if err == nil && (i >= minExactInteger || i <= -minExactInteger) {
		return i, nil
	}
	if err != nil && !strings.ContainsAny(n.String(), ".eE") {
		return n, nil // an integer too large for int64 stays a json.Number, which loses no digits
	}
	return n.Float64()
}

// asFloats returns a copy of values in which all numbers are floats, except the integers listed in `exact`.
func asFloats(values map[string]any, exact []string) (map[string]any, error) {
	var convert func(any) (any, error)
	convert = func(v any) (any, error) {
		switch v.(type) {
		case int64, json.Number:
			if slices.Contains(exact, fmt.Sprint(v)) {
				return v, nil
			}
			float, err := json.Number(fmt.Sprint(v)).Float64()
			if err != nil {
				return nil, errNumberRange
			}
			return float, nil
		}
		return mapElements(v, convert)
	}
	floats, err := convert(values)
	if err != nil {
		return nil, fmt.Errorf("convert values to floats: %w", err)
	}
	m, _ := floats.(map[string]any)
	return m, nil
}

// mapElements returns a copy of a map or list with f applied to each element. It returns other values
// unchanged.
func mapElements(v any, f func(any) (any, error)) (any, error) {
	var err error
	switch in := v.(type) {
	case map[string]any:
		out := make(map[string]any, len(in))
		for k, v := range in {
			if out[k], err = f(v); err != nil {
				return nil, err
			}
		}
		return out, nil
	case []any:
		out := make([]any, len(in))
		for i, v := range in {
			if out[i], err = f(v); err != nil {
				return nil, err
			}
		}
		return out, nil
	}
	return v, nil
}
