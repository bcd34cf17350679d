package definition_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"

	"example.com/fairlead/internal/addons/definition"
)

const clustersFile = `defaults: {replicas: 3}
clusters:
  - name: staging
    variables: {env: staging, region: eu, domain: staging.example, replicas: 1, resolvers: [10.0.0.2]}
  - name: prod-eu
    variables: &prod
      env: prod
      region: eu
      domain: eu.example
      resolvers: [10.1.0.2, 10.1.0.3]
      zip: "0123"
      trap: "a: ${{ cluster.env }}"
    kubeVersion: "1.34"
  - name: prod-us
    variables: {<<: *prod, region: us, domain: us.example}
`

const ingress = "name: ingress\nnamespace: ingress\nhelm: {repo: 'https://charts.example', chart: ingress, version: 1.1.0}\n"

func resolve(clusters, text, cluster string) (*definition.Definition, error) {
	t, err := definition.ParseTemplate("ingress.yaml", []byte(text))
	if err != nil {
		return nil, err
	}

	return t.Resolve(definition.ParseClusters("clusters.yaml", []byte(clusters)), cluster, nil)
}

// TestAResolvedDefinitionEqualsAnOrdinaryOne resolves for prod-us.
func TestAResolvedDefinitionEqualsAnOrdinaryOne(t *testing.T) {
	const (
		all    = ingress + "clusters: all\n"
		head   = "name: ingress\nnamespace: ingress\n"
		pinned = head + "helm: {repo: 'https://charts.example', chart: ingress, version: 1.0.0}\n"
	)

	digest := head + "helm: {repo: 'https://charts.example', chart: ingress, version: 1.1.0, versionMetadata: b1, digest: 'sha256:" + strings.Repeat("a", 64) + "'}\n"

	artifact := func(fields string) string { return head + "oci: {repo: 'oci://r.example/ingress', " + fields + "}\n" }
	overridden := artifact("semver: 1.x, digest: 'sha256:"+strings.Repeat("a", 64)+"'") + "clusters: all\noverrides: [{clusters: [prod-us], oci: "

	for name, test := range map[string]struct{ text, want string }{
		"a tag drops the range":       {overridden + "{tag: stable}}]", artifact("tag: stable")},
		"a range drops the digest":    {overridden + "{semver: 2.x}}]", artifact("semver: 2.x")},
		"a placeholder in a text":     {all + `values: {host: "shop.${{ cluster.domain }}:${{cluster.replicas}}"}`, ingress + "values: {host: 'shop.us.example:3'}"},
		"a whole value has its type":  {all + `values: {a: "${{ cluster.replicas }}", b: ["${{ cluster.resolvers }}"], c: "${{ cluster.zip }}"}`, ingress + "values: {a: 3, b: [[10.1.0.2, 10.1.0.3]], c: '0123'}"},
		"elsewhere it is a string":    {all + `substitute: {values: {N_: "${{ cluster.replicas }}"}}` + "\ntitle: ${{ cluster.name }}", ingress + "substitute: {values: {N_: '3'}}\ntitle: prod-us"},
		"a placeholder in a key":      {all + `values: {"${{ cluster.region }}": true}`, ingress + "values: {us: true}"},
		"other braces are text":       {all + `values: {a: "${{ .Values.b }} ${{ clusters.c }}"}`, ingress + `values: {a: "${{ .Values.b }} ${{ clusters.c }}"}`},
		"quotes remain for variables": {all + "substitute: {}\nvalues: {a: 'x${A}'}\noverrides: [{clusters: all, values: {b: '${B}'}}]", ingress + "substitute: {}\nvalues: {a: 'x${A}', b: '${B}'}"},
		"a pin":                       {all + "overrides: [{clusters: [prod-us], helm: {version: 1.0.0}}]", pinned},
		"a pin drops the digest":      {digest + "clusters: all\noverrides: [{clusters: [prod-us], helm: {version: 1.0.0}}]", pinned},
		"another override retains it": {digest + "clusters: all\noverrides: [{clusters: [prod-us], prune: true}]", digest + "prune: true"},
		"another cluster's override":  {all + "overrides: [{clusters: [{env: prod, region: eu}], prune: true, title: '${{ cluster.missing }}'}]", ingress},
		"overrides apply in order":    {all + "overrides: [{clusters: [prod-us], title: a}, {clusters: [{env: prod}], title: b}]", ingress + "title: b"},
		"maps merge, lists replace":   {all + "values: {a: {b: 1, c: [1, 2]}}\noverrides: [{clusters: all, values: {a: {c: [3], d: 4}}}]", ingress + "values: {a: {b: 1, c: [3], d: 4}}"},
		"null removes a field":        {all + "values: {a: 1}\nsubstitute: {values: {A: a, B: b}}\noverrides: [{clusters: all, values: null, substitute: {values: {A: null}}}]", ingress + "substitute: {values: {B: b}}"},
		"null reaches Helm":           {all + "values: {a: {b: 1}}\noverrides: [{clusters: all, values: {a: {b: null}, c: null}}]", ingress + "values: {a: {b: null}, c: null}"},
		"another source":              {all + "overrides: [{clusters: all, helm: null, git: {path: 'apps/${{ cluster.env }}'}}]", head + "git: {path: apps/prod}"},
	} {
		t.Run(name, func(t *testing.T) {
			want, wantErr := definition.Parse("ingress.yaml", []byte(test.want))

			got, err := resolve(clustersFile, test.text, "prod-us")
			if err := errors.Join(err, wantErr); err != nil {
				t.Fatal(err)
			}

			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestEscapesAndVariablesRemainText(t *testing.T) {
	d, err := resolve(clustersFile, ingress+"clusters: all\ntitle: $${{ cluster.env }} ${{ cluster.trap }}\nvalues: {a: '${{ cluster.trap }}'}", "prod-eu")
	if err != nil {
		t.Fatal(err)
	}

	got := [2]string{d.Spec.Title, d.Spec.Values}
	if want := [2]string{"${{ cluster.env }} a: ${{ cluster.env }}", "a: 'a: ${{ cluster.env }}'\n"}; got != want {
		t.Errorf("title and values = %q, want %q", got, want)
	}
}

func TestSelectors(t *testing.T) {
	for selector, want := range map[string]string{
		"clusters: all": "staging prod-eu prod-us",
		"clusters: []":  "",
		"clusters: [staging, {env: prod, region: us}]":        "staging prod-us",
		"clusters: [{replicas: 3}]":                           "prod-eu prod-us",
		"clusters: [{name: prod-eu}]":                         "prod-eu",
		"clusters: [{region: eu}]\nexceptClusters: [staging]": "prod-eu",
	} {
		var got []string

		for _, cluster := range []string{"staging", "prod-eu", "prod-us"} {
			if _, err := resolve(clustersFile, ingress+selector, cluster); err == nil {
				got = append(got, cluster)
			} else if !errors.Is(err, definition.ErrNotSelected) {
				t.Errorf("%s in %s: %v", selector, cluster, err)
			}
		}

		if strings.Join(got, " ") != want {
			t.Errorf("%s selects %v, want %s", selector, got, want)
		}
	}
}

func TestMistakesInADefinition(t *testing.T) {
	const all = "clusters: all\n"

	for text, want := range map[string]string{
		"title: ${{ cluster.env }}":     "ingress.yaml:4: a placeholder requires the field clusters",
		"overrides: []":                 "ingress.yaml:4: overrides requires the field clusters",
		"clusters:":                     "ingress.yaml:4: clusters must be all, or a list",
		"clusters: staging":             "ingress.yaml:4: clusters must be all, or a list",
		"clusters: [{}]":                "an entry of clusters must be a cluster's name",
		"clusters: [{env: [prod]}]":     "an entry of clusters must be a cluster's name",
		"clusters: [prod-ue]":           `ingress.yaml:4: clusters.yaml has no cluster named "prod-ue"`,
		"clusters: [{evn: prod}]":       `has a scalar variable named "evn"`,
		"clusters: [{env: production}]": `no cluster in clusters.yaml has env: "production"`,
		"clusters: [{replicas: 03}]":    "YAML reads 03 as 3",

		all + "exceptClusters: [stagin]":                                   `has no cluster named "stagin"`,
		all + "exceptCluster: [staging]":                                   `ingress.yaml:5: unknown field "exceptCluster"`,
		all + "overrides:\n- clusters: [prod-su]\n  prune: true":           `ingress.yaml:6: clusters.yaml has no cluster named "prod-su"`,
		all + "overrides:\n- cluster: [prod-us]":                           "ingress.yaml:6: clusters must be all, or a list",
		all + "overrides:\n- clusters: all\n  name: other":                 "ingress.yaml:7: an override cannot set name",
		all + "overrides:\n- clusters: all\n  helm:\n    vers: 1.0.0":      `ingress.yaml:8: unknown field "helm.vers"`,
		all + "values:\n  a: ${{ cluster.zip }}":                           "ingress.yaml:6: cluster staging has no variable zip",
		all + "title: ${{ cluster.resolvers }}":                            "ingress.yaml:5: the variable resolvers is a list or a map",
		all + "values: {a: 'x${{ cluster.resolvers }}'}":                   "the variable resolvers is a list or a map",
		all + "title: ${{ cluster.env | upper }}":                          "holds no expression",
		all + "values: {eu: 1, '${{ cluster.region }}': 2}":                `two keys are "eu"`,
		all + "releaseName: ${{ cluster.domain }}_":                        `ingress.yaml:5: releaseName is "staging.example_"`,
		all + "clusters: [staging]":                                        `"clusters" is already set on line 4`,
		all + "overrides: [{clusters: all, helm: null, namespace: other}]": "set helm, git or both",
	} {
		if _, err := resolve(clustersFile, ingress+text, "staging"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngave %v, want %q", text, err, want)
		}
	}

	if _, err := definition.Parse("ingress.yaml", []byte(ingress+all)); err == nil || !strings.Contains(err.Error(), "set spec.cluster on the GitSync") {
		t.Errorf("Parse gave %v, want a refusal with the remedy", err)
	}
}

func TestAnInvalidEntryConcernsOnlyItsCluster(t *testing.T) {
	const text = ingress + "clusters: all\noverrides: [{clusters: [two, {tier: gold}], prune: true}]"

	for entry, want := range map[string]string{
		"{name: two, variables: {tier: gold, a: 1.10}}":                    "clusters.yaml:3: YAML reads 1.10 as 1.1",
		"{name: two, variables: {tier: gold, a: [{b: 0123}]}}":             "YAML reads 0123 as 83",
		"{name: two, variables: {tier: gold, a: no}}":                      "YAML reads no as false",
		"{name: two, variables: {tier: gold, on: a}}":                      "YAML reads on as true",
		"{name: two, variables: {tier: gold, a: 12345678901234567890123}}": "put it in quotes",
		"{name: two, variables: {tier: gold, a: }}":                        "the variable a has no value",
		"{name: two, variables: {tier: gold, a: 1, a: 2}}":                 `"a" is already set`,
		"{name: two, variabels: {tier: gold}}":                             `unknown field "clusters[1].variabels"`,
		"{name: two, variables: {tier: gold}, kubeVersion: 1.30}":          "must be a string",
		"{name: two, variables: {tier: gold}}\n- {name: two}":              "cluster two is listed twice",
		"{nam: two, variables: {tier: gold}}":                              `has no cluster named "two"`,
	} {
		clusters := "clusters:\n- {name: one}\n- " + entry
		if _, err := resolve(clusters, text, "one"); err != nil {
			t.Errorf("%s\nis invalid in another cluster too: %v", entry, err)
		}

		if _, err := resolve(clusters, text, "two"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngave %v, want %q", entry, err, want)
		}
	}
}

func TestAnUnusableClustersFile(t *testing.T) {
	var many strings.Builder
	for i := range 1001 {
		_, _ = fmt.Fprintf(&many, "- {name: c%d}\n", i)
	}

	for text, want := range map[string]string{
		"":                                      "the file is empty",
		"clusters:\n\t- name: one":              "clusters.yaml:2: tab in the indentation",
		"kind: Config\nclusters: [{name: one}]": `unknown field "kind"`,
		"clusters: {one: {}}":                   "clusters must be a list",
		"defaults: {a: 1.0}\nclusters: [{name: one}]":             "YAML reads 1.0 as 1",
		"clusters: [{name: one}]\n---\nclusters: [{name: two}]":   "list all clusters in one document",
		"clusters: [{name: one}]\nclusters: [{name: two}]":        `"clusters" is already set`,
		"clusters:\n" + many.String():                             "the limit is 1000",
		"clusters: [{name: one}]\n#" + strings.Repeat("a", 1<<20): "larger than 1 MiB",
	} {
		if _, err := resolve(text, ingress+"clusters: all", "one"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s\ngave %v, want %q", text, err, want)
		}
	}
}

func TestPlaceholdersCannotMultiplyAVariable(t *testing.T) {
	clusters := "clusters: [{name: one, variables: {a: " + strings.Repeat("a", 500<<10) + "}}]"
	text := ingress + "clusters: all\ntitle: " + strings.Repeat("${{ cluster.a }}", 50_000)

	if _, err := resolve(clusters, text, "one"); err == nil || !strings.Contains(err.Error(), "larger than 1 MiB") {
		t.Errorf("got %.200v, want a refusal of the size", err)
	}
}

func TestTheClustersFileReadsTheSameHoweverItIsSaved(t *testing.T) {
	const text = ingress + "clusters: [{region: us}]\nvalues: {a: '${{ cluster.resolvers }}', b: '${{ cluster.domain }}', c: '${{ cluster.replicas }}'}"

	want, err := resolve(clustersFile, text, "prod-us")
	if err != nil {
		t.Fatal(err)
	}

	crlf := strings.ReplaceAll(clustersFile, "\n", "\r\n")

	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(crlf)
	if err != nil {
		t.Fatal(err)
	}

	for name, saved := range map[string]string{
		"CRLF": crlf, "BOM": "\ufeff" + crlf, "UTF-16": utf16, "no final newline": strings.TrimSpace(clustersFile),
		"markers": "---\n" + clustersFile + "---\n", "trailing spaces": strings.ReplaceAll(clustersFile, "\n", "  \n"),
	} {
		got, err := resolve(saved, text, "prod-us")
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
	}
}
