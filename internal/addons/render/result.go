package render

import (
	"fmt"
	"slices"
	"strings"

	"helm.sh/helm/v3/pkg/release"

	"example.com/fairlead/internal/addons/mask"
)

// Result is a rendered chart.
type Result struct {
	// Name and Version of the chart.
	Name, Version string
	// Answers are the results of the templates' lookups.
	Answers []Answer
	// MissingAPIs lists the arguments for which .Capabilities.APIVersions.Has returned false.
	MissingAPIs []string
	// Draws describes the stand-ins that Request.Replay has asked for.
	Draws Draws

	crds, documents []document
	hooks           []*release.Hook
	secrets         mask.Mask
	allHooks        bool
}

// document is one YAML document of a template, or a whole file of the crds folder.
type document struct {
	source, text string
}

// Text returns the output of `helm template --include-crds`. If withHooks is true, it appends all hooks,
// including tests.
func (r *Result) Text(withHooks bool) string {
	var b strings.Builder
	for _, d := range slices.Concat(r.crds, r.documents) {
		_, _ = fmt.Fprintf(&b, "---\n# Source: %s\n%s\n", d.source, d.text)
	}
	text := strings.TrimSpace(b.String()) + "\n"
	if !withHooks {
		return text
	}
	b.Reset()
	for _, h := range r.hooks {
		_, _ = fmt.Fprintf(&b, "---\n# Source: %s\n%s\n", h.Path, h.Manifest)
	}
	return text + b.String()
}

// texts returns the output of the templates, by document.
func (r *Result) texts() []string {
	var out []string
	for _, d := range r.documents {
		out = append(out, d.text)
	}
	for _, h := range r.hooks {
		out = append(out, h.Manifest)
	}
	return out
}
