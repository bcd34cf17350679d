package isolate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
)

// Values holds chart values or a looked-up object, and preserves the types of its numbers through JSON.
// Templates distinguish the float 1 from the integer 1.
type Values map[string]any

// MarshalJSON writes every float with an exponent, so that UnmarshalJSON can tell it from an integer.
func (e Values) MarshalJSON() ([]byte, error) {
	return json.Marshal(markFloats(map[string]any(e)))
}

// UnmarshalJSON decodes numbers with an exponent or a decimal point as floats, and the others as integers.
func (e *Values) UnmarshalJSON(data []byte) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var v any
	if err := decoder.Decode(&v); err != nil {
		return err
	}
	v, err := restoreNumbers(v)
	if err != nil {
		return err
	}
	m, _ := v.(map[string]any) // JSON null becomes a nil map
	*e = m
	return nil
}

func markFloats(v any) any {
	switch in := v.(type) {
	case float64:
		return json.Number(strconv.FormatFloat(in, 'e', -1, 64))
	case map[string]any:
		if in == nil {
			return nil
		}
		out := make(map[string]any, len(in))
		for k, v := range in {
			out[k] = markFloats(v)
		}
		return out
	case []any:
		out := make([]any, len(in))
		for i, v := range in {
			out[i] = markFloats(v)
		}
		return out
	}
	return v
}

// restoreNumbers converts each json.Number in v to a float or an integer, in place.
func restoreNumbers(v any) (any, error) {
	var err error
	switch in := v.(type) {
	case json.Number:
		return number(in)
	case map[string]any:
		for k, v := range in {
			if in[k], err = restoreNumbers(v); err != nil {
				return nil, err
			}
		}
	case []any:
		for i, v := range in {
			if in[i], err = restoreNumbers(v); err != nil {
				return nil, err
			}
		}
	}
	return v, nil
}

func number(n json.Number) (any, error) {
	if strings.ContainsAny(n.String(), ".eE") {
		f, err := n.Float64()
		if err != nil {
			return nil, fmt.Errorf("read a number of the values: %w", err)
		}
		return f, nil
	}
	if i, err := n.Int64(); err == nil {
		return i, nil
	}
	return n, nil // too large for int64
}
