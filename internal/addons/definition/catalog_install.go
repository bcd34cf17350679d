package definition

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v3"
	"k8s.io/utils/ptr"

	"example.com/fairlead/internal/pkg/fileutil"
)

// CatalogInstall is a filled-in catalog form. Namespace, ManualSync and the fields of Helm take the entry's defaults
// if they are unset.
type CatalogInstall struct {
	ID        string        `json:"id"`
	Namespace string        `json:"namespace"`
	Helm      CatalogChart  `json:"helm"`
	Git       CatalogFolder `json:"git"`
	// Fields maps field keys to values. A missing key takes the CatalogField's Default. An empty value sets nothing,
	// so the chart's own default applies.
	Fields map[string]Scalar `json:"fields"`
	// ValuesYAML holds further Helm values. If it sets the same key as Fields, ValuesYAML takes precedence.
	ValuesYAML string `json:"valuesYaml"`
	ManualSync *bool  `json:"manualSync"`
	Adopt      bool   `json:"adopt"`
	Prune      bool   `json:"prune"`
}

// CatalogFolder locates a folder in git.
type CatalogFolder struct {
	Repo     string `json:"repo" yaml:"repo,omitempty"`
	Path     string `json:"path" yaml:"path"`
	Revision string `json:"revision" yaml:"revision,omitempty"`
}

// Scalar is a string, number or boolean as it was written, so that 1.10 does not become 1.1.
type Scalar string

// UnmarshalJSON implements json.Unmarshaler.
func (s *Scalar) UnmarshalJSON(data []byte) error {
	if strings.ContainsAny(string(data[:1]), `"{[n`) {
		return json.Unmarshal(data, (*string)(s))
	}
	*s = Scalar(data)
	return nil
}

// file is an add-on definition as it is written in YAML. The struct's field order determines the order of the keys
// in the generated text.
type file struct {
	Name            string         `yaml:"name"`
	Title           string         `yaml:"title,omitempty"`
	Category        string         `yaml:"category,omitempty"`
	Namespace       string         `yaml:"namespace"`
	CreateNamespace bool           `yaml:"createNamespace"`
	Helm            *CatalogChart  `yaml:"helm,omitempty"`
	Git             *CatalogFolder `yaml:"git,omitempty"`
	Values          *yaml.Node     `yaml:"values,omitempty"`
	Adopt           bool           `yaml:"adopt,omitempty"`
	Prune           bool           `yaml:"prune,omitempty"`
	ManualSync      bool           `yaml:"manualSync,omitempty"`
}

// Definition returns the text of a definition file for this entry and form. It validates only the form's fields
// and values; the caller must validate the resulting definition.
func (e *CatalogEntry) Definition(name string, in CatalogInstall) (string, error) {
	values, err := e.values(in)
	if err != nil {
		return "", err
	}
	f := file{
		Name: name, Namespace: cmp.Or(in.Namespace, e.Namespace, name), CreateNamespace: true,
		Adopt: in.Adopt, Prune: in.Prune, ManualSync: ptr.Deref(in.ManualSync, e.ManualSync),
	}
	if len(values.Content) > 0 {
		f.Values = values
	}
	if e.Kind == kindHelm {
		f.Title, f.Category = e.Title, e.Category
	}

	if e.Kind == kindCustomGit || in.Git != (CatalogFolder{}) {
		f.Git = &in.Git
	}

	if e.Kind != kindCustomGit || in.Helm != (CatalogChart{}) {
		f.Helm = &CatalogChart{cmp.Or(in.Helm.Repo, e.Helm.Repo), cmp.Or(in.Helm.Chart, e.Helm.Chart), cmp.Or(in.Helm.Version, e.Helm.Version)}
	}
	var text strings.Builder
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	err = errors.Join(encoder.Encode(f), encoder.Close())
	return text.String(), err
}

// values merges the form's fields into the user's values YAML. It works on YAML nodes, to preserve the user's
// comments and formatting.
func (e *CatalogEntry) values(in CatalogInstall) (*yaml.Node, error) {
	values, err := parseValues(in.ValuesYAML)
	if err != nil {
		return nil, fmt.Errorf("values: %w", fileutil.ExplainYAMLError([]byte(in.ValuesYAML), err))
	}
	for key := range in.Fields {
		if !slices.ContainsFunc(e.Fields, func(f CatalogField) bool { return f.Key == key }) {
			return nil, fmt.Errorf("catalog entry %s has no field %q; set it in the values YAML", e.ID, key)
		}
	}
	for _, f := range e.Fields {
		text, set := in.Fields[f.Key]
		if !set {
			text = f.Default
		}
		if text == "" {
			continue
		}
		node, err := f.node(string(text))
		if err != nil {
			return nil, err
		}
		setIfAbsent(values, strings.Split(f.Key, "."), node)
	}
	return values, nil
}

func parseValues(text string) (*yaml.Node, error) {
	decoder, err := fileutil.ConfigYAML.Read([]byte(text)).Decoder()
	if err != nil {
		return nil, err
	}

	values := &yaml.Node{Kind: yaml.MappingNode}

	for {
		var doc yaml.Node
		switch err := decoder.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return values, nil
		case err != nil:
			return nil, err
		case doc.Content[0].Tag == "!!null":
		case doc.Content[0].Kind != yaml.MappingNode || len(values.Content) > 0:
			return nil, errors.New("expected one YAML map")
		default:
			values = doc.Content[0]
			avoidEncoderFaults(values, false)
		}
	}
}

// avoidEncoderFaults restyles the values that the YAML encoder would alter. It adds line breaks to folded text,
// and writes an empty value inside braces or brackets as an empty string instead of null.
func avoidEncoderFaults(node *yaml.Node, inFlow bool) {
	if node.Style&yaml.FoldedStyle != 0 {
		node.Style = node.Style&^yaml.FoldedStyle | yaml.LiteralStyle
	}
	if inFlow && node.Tag == "!!null" && node.Value == "" {
		node.Value = "null"
	}
	for _, child := range node.Content {
		avoidEncoderFaults(child, inFlow || node.Style&yaml.FlowStyle != 0)
	}
}

// decimal matches a decimal number. It rejects leading zeros, because YAML would read 010 as octal.
var decimal = regexp.MustCompile(`^-?(0|[1-9][0-9]*)(\.[0-9]+)?$`)

func (f CatalogField) node(text string) (*yaml.Node, error) {
	node := &yaml.Node{Kind: yaml.ScalarNode, Value: strings.TrimSpace(text)}
	var flag bool
	switch {
	case f.Type == "string" && strings.HasPrefix(text, "\t"): // the encoder would write an invalid block
		return &yaml.Node{Kind: yaml.ScalarNode, Value: text, Style: yaml.DoubleQuotedStyle}, nil
	case f.Type == "string":
		return node, node.Encode(text)
	case f.Type == "number" && decimal.MatchString(node.Value):
		return node, nil
	case f.Type == "boolean" && node.Decode(&flag) == nil:
		return node, node.Encode(flag)
	}
	return nil, fmt.Errorf("%s (%s) must be a %s, not %q", f.Label, f.Key, f.Type, text)
}

func setIfAbsent(m *yaml.Node, path []string, value *yaml.Node) {
	for i := 0; i < len(m.Content); i += 2 {
		if m.Content[i].Value == path[0] {
			if child := m.Content[i+1]; len(path) > 1 && child.Kind == yaml.MappingNode {
				setIfAbsent(child, path[1:], value)
			}
			return
		}
	}
	if len(path) > 1 {
		child := &yaml.Node{Kind: yaml.MappingNode}
		setIfAbsent(child, path[1:], value)
		value = child
	}
	m.Content = append(m.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: path[0]}, value)
}
