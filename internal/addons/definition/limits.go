package definition

import (
	"cmp"
	_ "embed" // for schemaJSON
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/util/sets"
)

// schemaJSON is the schema of a resolved definition, which `make generate` derives from the Addon CRD.
//
//go:embed schema.json
var schemaJSON []byte

var fileSchema = sync.OnceValues(func() (s *schema, err error) {
	err = json.Unmarshal(schemaJSON, &s)
	return s, err
})

// schema holds the limits of one field.
type schema struct {
	Enum                []string
	Pattern             *regexp.Regexp
	MaxLength, MaxItems *int
	MinLength, MinItems int
	Minimum, Maximum    *int64
	Items               *schema
	Required            []string
	Properties          map[string]*schema
}

const (
	labelAdvice     = "it must be a DNS label: lowercase letters, digits and dashes, with no dash at either end"
	subdomainAdvice = "use lowercase letters, digits, dashes and dots, and start and end with a letter or digit"
	durationAdvice  = "write a duration such as 90s, 5m or 1h30m"
)

// patternAdvice explains the schema's patterns, by the path of the field or else by its name.
var patternAdvice = map[string]string{
	"name":                   labelAdvice,
	"namespace":              labelAdvice,
	"releaseName":            subdomainAdvice,
	"serviceAccountRef.name": subdomainAdvice,
	"duration":               durationAdvice,
	"timeout":                durationAdvice,
	"helmVersion":            "write a version such as v4.0.0",
	"helm.chart":             "a chart name may contain letters, digits, dots, dashes and underscores",
	"helm.version":           "write a version, or a range such as ~1.10.0",
	"helm.digest":            "write sha256: and 64 hexadecimal digits",
	"helm.versionMetadata":   "use letters, digits and dashes, separated by dots",
	"git.revision":           "write a commit, a branch or a tag",
	"oci.repo":               "write oci://HOST/PATH in lower case, without a user name, a tag or a digest",
	"oci.tag":                "a tag may contain letters, digits, dots, dashes and underscores; put a range in oci.semver",
	"oci.semver":             "write a range such as 6.x",
	"oci.digest":             "write sha256: and 64 hexadecimal digits",
	"jsonPointers":           "write a JSON pointer such as /spec/replicas",
	"repo":                   "write a URL that begins with https://, http:// or oci://, without a user name or query",
}

// checkLimits validates d against the schema. It checks the fields as the API server would receive them, which is
// without the optional ones that are empty.
func (p *problems) checkLimits(d *Definition) error {
	s, err := fileSchema()
	if err != nil {
		return fmt.Errorf("read the schema of definitions: %w", err)
	}
	values, _ := json.Marshal(d.Spec.Values) // cannot fail for a string

	text, err := json.Marshal(content{Name: d.Name, Helm: d.Spec.Source.Helm, Git: d.Spec.Source.Git, OCI: d.Spec.Source.OCI, Values: values, AddonSpec: d.Spec})
	if err != nil {
		return err
	}
	value, err := decode(text)
	p.limit("", value, s, true)
	return err
}

// limit validates a decoded JSON value. checkShape has already checked its type.
func (p *problems) limit(field string, value any, s *schema, required bool) {
	if value == nil || value == "" {
		if required {
			p.add(field, "%s is missing", field)
		}
		return
	}
	switch v := value.(type) {
	case map[string]any:
		for _, name := range sets.List(sets.KeySet(v).Insert(s.Required...)) {
			if s.Properties[name] == nil {
				continue
			}

			p.limit(strings.TrimPrefix(field+"."+name, "."), v[name], s.Properties[name], slices.Contains(s.Required, name))
		}
	case []any:
		p.limitList(field, v, s)
	case string:
		p.limitText(field, v, s)
	case json.Number:
		p.limitNumber(field, v, s)
	}
}

func (p *problems) limitList(field string, list []any, s *schema) {
	switch {
	case len(list) < s.MinItems:
		p.add(field, "%s is missing items; the minimum is %d", field, s.MinItems)
	case s.MaxItems != nil && len(list) > *s.MaxItems:
		p.add(field, "%s has %d items; the limit is %d", field, len(list), *s.MaxItems)
	}
	for i, item := range list {
		p.limit(fmt.Sprintf("%s[%d]", field, i), item, s.Items, true)
	}
}

func (p *problems) limitText(field, text string, s *schema) {
	switch n := utf8.RuneCountInString(text); {
	case s.MaxLength != nil && n > *s.MaxLength:
		p.add(field, "%s has %d characters; the limit is %d", field, n, *s.MaxLength)
	case s.Enum != nil && !slices.Contains(s.Enum, text):
		choices := slices.DeleteFunc(slices.Clone(s.Enum), func(c string) bool { return c == "" }) // null
		last := len(choices) - 1
		p.add(field, "%s is %s: set %s or %s", field, quoted(text), strings.Join(choices[:last], ", "), choices[last])
	case s.Pattern != nil && !s.Pattern.MatchString(text):
		name, _, _ := strings.Cut(field[strings.LastIndex(field, ".")+1:], "[")
		shown := quoted(text)
		if name == "repo" {
			shown = "invalid" // a URL may contain a password
		}
		p.add(field, "%s is %s: %s", field, shown, cmp.Or(patternAdvice[field], patternAdvice[name], "it must match "+s.Pattern.String()))
	case n < s.MinLength:
		p.add(field, "%s has %d characters; the minimum is %d", field, n, s.MinLength)
	}
}

func (p *problems) limitNumber(field string, number json.Number, s *schema) {
	switch n, _ := number.Int64(); {
	case s.Minimum != nil && n < *s.Minimum:
		p.add(field, "%s is %d; the minimum is %d", field, n, *s.Minimum)
	case s.Maximum != nil && n > *s.Maximum:
		p.add(field, "%s is %d; the maximum is %d", field, n, *s.Maximum)
	}
}

// quoted quotes a value for an error message, and truncates a long one.
func quoted(value string) string {
	const maxShown = 63
	if r := []rune(value); len(r) > maxShown {
		value = string(r[:maxShown]) + "…"
	}
	return fmt.Sprintf("%q", value)
}
