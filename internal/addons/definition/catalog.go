package definition

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"example.com/fairlead/internal/pkg/fileutil"
)

// This file, with catalog_*.go, lists the add-ons offered for installation, and builds their definitions.

//go:embed catalog.yaml
var builtin []byte

const (
	kindHelm       = "helm"
	kindCustomHelm = "custom-helm"
	kindCustomGit  = "custom-git"
)

// CatalogEntry is one installable add-on.
type CatalogEntry struct {
	ID          string         `json:"id" yaml:"id"`
	Kind        string         `json:"kind" yaml:"kind"`
	Title       string         `json:"title" yaml:"title"`
	Category    string         `json:"category,omitempty" yaml:"category"`
	Description string         `json:"description,omitempty" yaml:"description"`
	Homepage    string         `json:"homepage,omitempty" yaml:"homepage"`
	Helm        CatalogChart   `json:"helm,omitzero" yaml:"helm"`
	Namespace   string         `json:"namespace,omitempty" yaml:"namespace"`
	Fields      []CatalogField `json:"fields,omitempty" yaml:"fields"`
	ManualSync  bool           `json:"manualSync,omitempty" yaml:"manualSync"`
	Notes       string         `json:"notes,omitempty" yaml:"notes"`
}

// CatalogChart locates a Helm chart.
type CatalogChart struct {
	Repo    string `json:"repo" yaml:"repo"`
	Chart   string `json:"chart" yaml:"chart"`
	Version string `json:"version" yaml:"version"`
}

// CatalogField is a chart value that has its own form input.
type CatalogField struct {
	// Key is a dotted path in the values.
	Key   string `json:"key" yaml:"key"`
	Label string `json:"label" yaml:"label"`
	// Type is string, number or boolean.
	Type        string `json:"type" yaml:"type"`
	Default     Scalar `json:"default,omitempty" yaml:"default"`
	Description string `json:"description,omitempty" yaml:"description"`
}

// LoadCatalog returns the entries of the given catalog file, followed by the built-in entries. An entry in the file
// replaces the built-in entry with the same ID. If the path is "", LoadCatalog returns only the built-in entries.
func LoadCatalog(file string) ([]CatalogEntry, error) {
	entries, err := parse(builtin)
	if err != nil || file == "" {
		return entries, err
	}
	data, err := os.ReadFile(file) // #nosec G304 -- named by the operator
	if err != nil {
		return nil, fmt.Errorf("read the catalog: %w", err)
	}
	own, err := parse(data)
	if err != nil {
		return nil, fmt.Errorf("catalog %s: %w", file, err)
	}

	return append(own, slices.DeleteFunc(entries, func(e CatalogEntry) bool { return FindInCatalog(own, e.ID) != nil })...), nil
}

// FindInCatalog returns the entry with the given ID, or nil.
func FindInCatalog(entries []CatalogEntry, id string) *CatalogEntry {
	if i := slices.IndexFunc(entries, func(e CatalogEntry) bool { return e.ID == id }); i >= 0 {
		return &entries[i]
	}
	return nil
}

type catalogDocument struct {
	Entries []CatalogEntry `yaml:"entries"`
}

func parse(data []byte) (entries []CatalogEntry, err error) {
	decoder, err := fileutil.ConfigYAML.Read(data).Decoder()
	if err != nil {
		return nil, err
	}

	decoder.KnownFields(true)
	for {
		var doc catalogDocument
		if err := decoder.Decode(&doc); errors.Is(err, io.EOF) {
			return entries, nil
		} else if err != nil {
			return nil, fileutil.ExplainYAMLError(data, err)
		}
		for _, e := range doc.Entries {
			if FindInCatalog(entries, e.ID) != nil {
				return nil, fmt.Errorf("entry %q is listed twice", e.ID)
			}
			if err := e.complete(); err != nil {
				return nil, fmt.Errorf("entry %q: %w", e.ID, err)
			}
			entries = append(entries, e)
		}
	}
}

// complete sets defaults and checks that the entry can be installed.
func (e *CatalogEntry) complete() error {
	e.Kind, e.Title = cmp.Or(e.Kind, kindHelm), cmp.Or(e.Title, e.ID)
	if len(validation.IsDNS1123Label(e.ID)) > 0 {
		return errors.New("id must consist of lowercase letters, digits and dashes")
	}
	if !slices.Contains([]string{kindHelm, kindCustomHelm, kindCustomGit}, e.Kind) {
		return errors.New("kind must be helm, custom-helm or custom-git")
	}
	for i := range e.Fields {
		f := &e.Fields[i]
		f.Type, f.Label = cmp.Or(f.Type, "string"), cmp.Or(f.Label, f.Key)
		if slices.Contains(strings.Split(f.Key, "."), "") || !slices.Contains([]string{"string", "number", "boolean"}, f.Type) {
			return fmt.Errorf("field %q needs a dotted key and a type of string, number or boolean", f.Key)
		}
		if node, err := f.node(string(f.Default)); err == nil && f.Default != "" {
			f.Default = Scalar(node.Value) // normalize booleans, so that yes and True become true
		}
	}

	text, err := e.Definition(e.ID, CatalogInstall{})
	if err == nil && e.Kind == kindHelm {
		_, err = Parse("generated definition", []byte(text))
	}
	return err
}
