package definition_test

import (
	"strings"
	"testing"

	"example.com/fairlead/internal/addons/definition"
)

func TestParseRejectsMalformedFiles(t *testing.T) {
	for name, test := range map[string]struct{ text, wantErr string }{
		"nothing":                            {text: "", wantErr: "web.yaml: the file is empty"},
		"comments alone":                     {text: "# later\n", wantErr: "the file is empty"},
		"null":                               {text: "---\n~\n", wantErr: "the file is empty"},
		"a text":                             {text: "web", wantErr: "web.yaml:1: must be a map of fields"},
		"invalid YAML":                       {text: "name: [", wantErr: "web.yaml: yaml: line 1"},
		"two documents":                      {text: umami + "---\n" + longhorn, wantErr: "a second document begins in line 7"},
		"a file that is too large":           {text: "#" + strings.Repeat("a", 1<<20), wantErr: "larger than 1 MiB"},
		"a field twice":                      {text: base + "name: web\n", wantErr: `web.yaml:3: "name" is already set on line 1`},
		"a field of a field twice":           {text: base + "helm:\n  chart: a\n  repo: b\n  chart: c\n", wantErr: `web.yaml:6: "chart" is already set on line 4`},
		"a value twice":                      {text: base + chart + "values:\n  a: 1\n  b: 2\n  a: 3\n", wantErr: `web.yaml:7: "a" is already set on line 5`},
		"a value twice, spelled differently": {text: base + chart + "values:\n  yes: 1\n  true: 2\n", wantErr: `web.yaml:6: "true" is already set on line 5`},
		"a field in the wrong case":          {text: base + chart + "Prune: true\n", wantErr: `web.yaml:4: unknown field "Prune"`},
		"an Addon object":                    {text: "apiVersion: rendimiento.ai/v1alpha1\n" + base + chart, wantErr: `web.yaml:1: apiVersion is not allowed in a definition: the file is not a Kubernetes manifest; write name and the fields of the Addon's spec`},
		"the source of an Addon":             {text: base + "source: {git: {path: web}}\n", wantErr: "web.yaml:3: source is not allowed in a definition: put helm, git or oci at the top level"},
		"an approval":                        {text: base + chart + "approve: 0123456789abcdef\n", wantErr: "web.yaml:4: approve is not allowed in a definition"},
		"a sync request":                     {text: base + chart + "syncRequest: 1\n", wantErr: "web.yaml:4: syncRequest is not allowed in a definition"},
		"a merged field":                     {text: base + "helm: &h {repo: 'https://charts.example.com', chart: web, version: 1.0.0}\ngit: {<<: *h, path: a}\n", wantErr: `unknown field "git.chart"`},
		"values as a string":                 {text: base + chart + "values: |\n  a: 1\n", wantErr: "web.yaml:4: values must be a map: write nested YAML, not a string"},
		"a map for a string":                 {text: base + chart + "title: {en: Web}\n", wantErr: "web.yaml:4: title must be a string"},
		"a string for a map":                 {text: base + "helm: web\n", wantErr: "web.yaml:3: helm must be a map of fields"},
		"a map for a list":                   {text: base + chart + "dependsOn: {name: a}\n", wantErr: "web.yaml:4: dependsOn must be a list"},
		"a fraction of a second":             {text: base + chart + "hookTimeout: 1.5\n", wantErr: "web.yaml:4: hookTimeout must be a whole number"},
		"an integer overflow":                {text: base + chart + "hookTimeout: 10000000000\n", wantErr: "web.yaml:4: hookTimeout must be a whole number"},
		"an alias of itself":                 {text: base + chart + "values: &a {b: *a}\n", wantErr: "web.yaml: "},
		"a tab":                              {text: base + "git:\n\tpath: web\n", wantErr: "web.yaml:4: tab in the indentation"},
		"no-break spaces that parse":         {text: base + chart + "values:\n  a:\n  \u00a0\u00a0b: 1\n", wantErr: "web.yaml:6: no-break"},
		"a no-break space after a colon":     {text: "name:\u00a0web\nnamespace: web\n", wantErr: "web.yaml:1: no-break"},
		"no name":                            {text: "namespace: web\n" + chart, wantErr: "web.yaml:1: name is missing"},
		"a name with a dot":                  {text: "name: web.example\nnamespace: web\n" + chart, wantErr: `web.yaml:1: name is "web.example": it must be a DNS label`},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := definition.Parse("web.yaml", []byte(test.text)); err == nil || !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("got %v, want an error that says %q", err, test.wantErr)
			}
		})
	}
}
