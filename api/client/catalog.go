package client

import (
	"context"
	"fmt"
	"net/http"
)

// CatalogEntry is an add-on that can be installed from a form.
type CatalogEntry struct {
	ID string `json:"id"`
	// Kind is helm, custom-helm or custom-git.
	Kind        string         `json:"kind"`
	Title       string         `json:"title"`
	Category    string         `json:"category,omitempty"`
	Description string         `json:"description,omitempty"`
	Homepage    string         `json:"homepage,omitempty"`
	Helm        HelmChart      `json:"helm,omitzero"`
	Namespace   string         `json:"namespace,omitempty"`
	Fields      []CatalogField `json:"fields,omitempty"`
	ManualSync  bool           `json:"manualSync,omitempty"`
	Notes       string         `json:"notes,omitempty"`
}

// CatalogField is a chart value that has its own form input.
type CatalogField struct {
	// Key is a dotted path in the values.
	Key   string `json:"key"`
	Label string `json:"label"`
	// Type is string, number or boolean.
	Type        string `json:"type"`
	Default     string `json:"default,omitempty"`
	Description string `json:"description,omitempty"`
}

// HelmChart locates a chart.
type HelmChart struct {
	Repo    string `json:"repo,omitempty"`
	Chart   string `json:"chart,omitempty"`
	Version string `json:"version,omitempty"`
}

// GitFolder locates a folder in a git repository. An empty Repo means the repository that holds the add-on's
// definition file.
type GitFolder struct {
	Repo     string `json:"repo,omitempty"`
	Path     string `json:"path,omitempty"`
	Revision string `json:"revision,omitempty"`
}

// CatalogInstall is a filled-in catalog form. Empty settings take the entry's defaults.
type CatalogInstall struct {
	ID        string    `json:"id"`
	Namespace string    `json:"namespace,omitempty"`
	Helm      HelmChart `json:"helm,omitzero"`
	Git       GitFolder `json:"git,omitzero"`
	// Fields maps field keys to values, which the server converts to each field's type.
	Fields map[string]string `json:"fields,omitempty"`
	// ValuesYAML holds further chart values, which take precedence over those in Fields.
	ValuesYAML string `json:"valuesYaml,omitempty"`
	ManualSync *bool  `json:"manualSync,omitempty"`
	Adopt      bool   `json:"adopt,omitempty"`
	Prune      bool   `json:"prune,omitempty"`
}

// Catalog returns the add-ons offered for installation.
func (c *Client) Catalog(ctx context.Context) ([]CatalogEntry, error) {
	var list struct {
		Entries []CatalogEntry `json:"entries"`
	}
	if err := c.doInto(ctx, call{method: http.MethodGet, path: "/v1/catalog"}, &list); err != nil {
		return nil, fmt.Errorf("get the catalog: %w", err)
	}
	return list.Entries, nil
}
