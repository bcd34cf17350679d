//go:build verify

package worker_test

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"

	apiextensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
)

// The values below are JSON. None names a host other than loopback.
var (
	// Kubernetes 1.34 takes a fraction within 1e-9 of an integer for that integer, and stores the fraction. Only a CEL
	// rule could refuse it, but would also refuse 5.0, which works. Such an object is reported as unreadable.
	extremeNumbers = strings.Fields(`1 200 -1 2147483647 2147483648 -2147483649 9223372036854775807 9223372036854775808 1e30 1.5`)

	extremeTimes = quoted("2026-01-02T03:04:05Z", "9999-12-31T23:59:59.999999999999+24:00", "2026-01-02t03:04:05z",
		"2026-01-02T03:04:05x1Z", "2026-01-02T03:04:05+99:99", "2026-01-02T03:04:05Ztail", "2026-02-30T03:04:05Z")

	extremeQuantities = quoted("100%", "1.5Gi", "1e999", "1e-999", "1e1.5", "1e999999999", "1e-999999999",
		"1e99999999999999999999", strings.Repeat("9", 100)+"Ei", strings.Repeat("9", 200_000))

	extremeDurations = quoted("1m", "2562047h", "2562048h", "-1s", "1.1.1s", "7d", "1", "")

	extremeStrings = quoted("", "a", "0", "-1", "*/0 * * * *", "0 0 31 2 *", "99999h99999h", "999999.999TiB", "{{", "é\n")

	// ordinaryStrings fill in required fields. The first that a field's pattern allows is used.
	ordinaryStrings = []string{"a", "1h", "/a", "http://127.0.0.1:1", "* * * * *", "a/v1", "A"}
)

// schemaField is a scalar field of a CRD.
type schemaField struct {
	path   string
	schema apiextensions.JSONSchemaProps
	// patch returns a JSON merge patch that sets the field, and the required fields around it.
	patch func(value string) string
}

// scalarFields returns the scalar fields at or below f, in a fixed order.
func (f schemaField) scalarFields() []schemaField {
	child := func(name string, schema apiextensions.JSONSchemaProps, wrap func(string) string) []schemaField {
		return schemaField{f.path + name, schema, func(value string) string { return f.patch(wrap(value)) }}.scalarFields()
	}

	switch {
	case f.schema.Items != nil:
		return child("[]", *f.schema.Items.Schema, func(value string) string { return "[" + value + "]" })
	case f.schema.AdditionalProperties != nil:
		return child(".*", *f.schema.AdditionalProperties.Schema, func(value string) string { return `{"memory":` + value + "}" })
	case f.schema.Type != "object":
		return []schemaField{f}
	}

	var fields []schemaField

	for _, name := range slices.Sorted(maps.Keys(f.schema.Properties)) {
		fields = append(fields, child("."+name, f.schema.Properties[name], func(value string) string {
			return withRequired(f.schema, map[string]json.RawMessage{name: json.RawMessage(value)})
		})...)
	}

	return fields
}

// parsedValues returns the extremes of a field whose Go type can fail to decode, and otherwise nil.
func (f schemaField) parsedValues() []string {
	isDuration := slices.ContainsFunc(f.schema.XValidations, func(v apiextensions.ValidationRule) bool {
		return strings.Contains(v.Rule, "duration(")
	})

	switch {
	case f.schema.XIntOrString:
		return slices.Concat(extremeNumbers, extremeQuantities)
	case f.schema.Type == "integer", f.schema.Type == "number":
		return extremeNumbers
	case f.schema.Format == "date-time":
		return extremeTimes
	case isDuration:
		return extremeDurations
	}

	return nil
}

// draw returns the values to try in a field.
func (f schemaField) draw(random *rand.Rand) []string {
	switch {
	case f.parsedValues() != nil:
		return f.parsedValues()
	case f.schema.Type == "boolean":
		return []string{"true"}
	case len(f.schema.Enum) > 0:
		return []string{string(f.schema.Enum[random.IntN(len(f.schema.Enum))].Raw)}
	case f.schema.MaxLength != nil && random.IntN(2) == 0:
		return quoted(strings.Repeat("9", int(*f.schema.MaxLength)))
	}

	return []string{extremeStrings[random.IntN(len(extremeStrings))]}
}

// withRequired returns an object with the given fields, and ordinary values in its other required ones.
func withRequired(s apiextensions.JSONSchemaProps, fields map[string]json.RawMessage) string {
	var members []string

	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		if value, given := fields[name]; given {
			members = append(members, strconv.Quote(name)+":"+string(value))
		} else if slices.Contains(s.Required, name) {
			members = append(members, strconv.Quote(name)+":"+ordinaryValue(name, s.Properties[name]))
		}
	}

	return "{" + strings.Join(members, ",") + "}"
}

func ordinaryValue(name string, s apiextensions.JSONSchemaProps) string {
	switch {
	case name == "repo":
		return `"http://127.0.0.1:1/a"`
	case len(s.Enum) > 0:
		return string(s.Enum[0].Raw)
	case s.Type == "object":
		return withRequired(s, nil)
	case s.Type == "array":
		return "[" + ordinaryValue("", *s.Items.Schema) + "]"
	case s.Type == "integer":
		return "1"
	case s.Type == "boolean":
		return "true"
	case s.Format == "date-time":
		return extremeTimes[0]
	}

	match := slices.IndexFunc(ordinaryStrings, regexp.MustCompile(s.Pattern).MatchString)

	return strconv.Quote(ordinaryStrings[max(0, match)])
}

func quoted(values ...string) []string {
	for i, value := range values {
		values[i] = strconv.Quote(value)
	}

	return values
}
