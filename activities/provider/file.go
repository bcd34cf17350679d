package provider

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"
	kjson "sigs.k8s.io/json"

	"example.com/fairlead/internal/pkg/fileutil"
)

// reservedNames cannot be provider names. Each provider has a sweep (a periodic check), whose Temporal Schedule
// has the ID "sweep/<name>". Fairlead's built-in sweeps already use the reserved names in their IDs.
var reservedNames = []string{"objects", "addons"}

// entry is one provider as the providers file describes it.
type entry struct {
	Name string
	Type string
	// Settings is the entry's block of type-specific settings, as JSON. The block's key is the type, such as
	// "gcp". Settings is empty if the block is omitted.
	Settings json.RawMessage
	// MaxUnavailable is nil for the default.
	MaxUnavailable *intstr.IntOrString
}

// config returns a hash of the provider's type and settings.
func (e entry) config() string {
	sum := sha256.Sum256(append([]byte(e.Type+"\n"), e.Settings...))
	return hex.EncodeToString(sum[:8])
}

// same reports whether both entries build the same provider.
func (e entry) same(other entry) bool {
	return e.Type == other.Type && bytes.Equal(e.Settings, other.Settings)
}

// parseFile parses a providers file. Unknown fields are errors, so that a misspelled setting does not silently
// get its default.
func parseFile(data []byte, types []string) (_ []entry, err error) {
	defer func() { err = fileutil.ExplainYAMLError(data, err) }()

	asJSON, err := fileutil.ConfigYAML.Read(data).StrictJSON()
	if err != nil {
		return nil, err
	}

	if err := fileutil.RequireSingleDocument(data); err != nil {
		return nil, err
	}
	var file struct {
		// Providers is a pointer to distinguish a missing list, as in a truncated file, from an empty list.
		Providers *[]map[string]json.RawMessage `json:"providers"`
	}
	if err := unmarshalStrict(asJSON, &file); err != nil {
		return nil, err
	}
	if file.Providers == nil {
		return nil, errors.New(`no list "providers" (write "providers: []" for none)`)
	}
	var entries []entry
	seen := map[string]bool{}
	for i, fields := range *file.Providers {
		e, err := parseEntry(fields, types)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", label(i, fields), err)
		}
		if seen[e.Name] {
			return nil, fmt.Errorf("%s: the name is used twice: each provider needs its own", label(i, fields))
		}
		seen[e.Name] = true
		entries = append(entries, e)
	}
	return entries, nil
}

func parseEntry(fields map[string]json.RawMessage, types []string) (entry, error) {
	var e entry
	if err := stringField(fields, "name", &e.Name); err != nil {
		return e, err
	}
	if slices.Contains(reservedNames, e.Name) {
		return e, fmt.Errorf("name %q is reserved for a sweep: choose another one", e.Name)
	}
	if err := stringField(fields, "type", &e.Type); err != nil {
		return e, err
	}
	if !slices.Contains(types, e.Type) {
		return e, fmt.Errorf("unknown type %q: the types are %s", e.Type, strings.Join(types, ", "))
	}
	allowed := []string{"name", "type", e.Type, "maxUnavailable"}
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains(allowed, field) {
			return e, fmt.Errorf("unknown field %q: a provider of type %s has the fields %s",
				field, e.Type, strings.Join(allowed, ", "))
		}
	}
	e.Settings = fields[e.Type]
	var err error
	e.MaxUnavailable, err = parseMaxUnavailable(fields["maxUnavailable"])
	return e, err
}

func parseMaxUnavailable(raw json.RawMessage) (*intstr.IntOrString, error) {
	if raw == nil || string(raw) == "null" {
		return nil, nil
	}
	limit := intstr.Parse(strings.Trim(string(raw), `"`))
	n, err := intstr.GetScaledValueFromIntOrPercent(&limit, 100, false)
	if err != nil || n < 1 || limit.Type == intstr.String && n > 100 {
		return nil, fmt.Errorf("maxUnavailable must be a positive integer or a percentage from 1%% to 100%%, not %s", raw)
	}
	return &limit, nil
}

func stringField(fields map[string]json.RawMessage, field string, into *string) error {
	raw, ok := fields[field]
	if !ok {
		return fmt.Errorf("%s is missing", field)
	}
	if err := json.Unmarshal(raw, into); err != nil || *into == "" {
		return fmt.Errorf("%s must be a string, not %s", field, raw)
	}
	return nil
}

// label identifies an entry in an error message, even if it has no valid name.
func label(i int, fields map[string]json.RawMessage) string {
	if name, ok := fields["name"]; ok {
		return fmt.Sprintf("provider %s (entry %d)", name, i+1)
	}
	return fmt.Sprintf("provider entry %d", i+1)
}

// DecodeSettings decodes a provider's settings block into `into`, which must be a pointer. Unknown fields are
// errors. If the block was omitted, `into` is unchanged.
func DecodeSettings(settings json.RawMessage, into any) error {
	if len(settings) == 0 {
		return nil
	}
	return unmarshalStrict(settings, into)
}

func unmarshalStrict(data []byte, into any) error {
	strict, err := kjson.UnmarshalStrict(data, into)
	if err != nil {
		return err
	}
	return errors.Join(strict...)
}
