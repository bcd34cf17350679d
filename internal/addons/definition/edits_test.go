package definition_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/internal/addons/definition"
)

// prodOverride begins an override, whose first field is on line 7 of a definition.
const prodOverride = ingress + "clusters: all\noverrides:\n- clusters: [{env: prod}]\n"

func TestAnEmptyFieldOfAnOverrideIsRefusedInItsClusters(t *testing.T) {
	const shared = "\nvalues: {a: {b: 1}}\nmanualSync: true\nsubstitute: {values: {A: a}}"

	for fields, want := range map[string]string{
		"  values:\n    # a: 2":                           "ingress.yaml:7: values is empty in an override",
		"  values:\n    a:\n      # b: 2":                 "ingress.yaml:8: values.a is empty",
		"  values: {ofTheChart: }":                        "ingress.yaml:7: values.ofTheChart is empty",
		"  manualSync:":                                   "ingress.yaml:7: manualSync is empty",
		"  substitute: {values: {A}}":                     "ingress.yaml:7: substitute.values.A is empty",
		"  title: &none\n  values: *none":                 "ingress.yaml:8: values is empty",
		"  <<: [{title: a}, {values: }]":                  "ingress.yaml:7: values is empty",
		"  values:\n- {clusters: all, values: {c: 1}}":    "ingress.yaml:7: values is empty",
		"  title: a\n- clusters: [{env: prod}]\n  title:": "ingress.yaml:9: title is empty",
	} {
		text := prodOverride + fields + shared
		if _, err := resolve(clustersFile, text, "prod-us"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngave %v, want %q", fields, err, want)
		}

		if _, err := resolve(clustersFile, text, "staging"); err != nil {
			t.Errorf("%s\nis invalid in another cluster too: %v", fields, err)
		}
	}
}

func TestAWrittenNullAndAHarmlessEmptyFieldAreAccepted(t *testing.T) {
	for fields, ordinary := range map[string]string{
		"  values: ~\nvalues: {a: 1}":                             "",
		"  values: {a: NULL, b: !!null , c: ''}":                  "values: {a: null, b: null, c: ''}",
		"  values:\n  prune:":                                     "",
		"  values:\n  dependsOn:\nvalues: {}\ndependsOn: []":      "",
		"  values: {list: [{a: }]}":                               "values: {list: [{a: null}]}",
		"  substitute: {values: {B: }}\nsubstitute: {values: {}}": "substitute: {values: {}}",
		"  title:\n- {clusters: all, title: b}\ntitle: a":         "title: b",
		"  <<: {values: }\n  values: {b: 2}\nvalues: {a: 1, c: }": "values: {a: 1, b: 2, c: null}",
	} {
		want, wantErr := definition.Parse("ingress.yaml", []byte(ingress+ordinary))
		got, err := resolve(clustersFile, prodOverride+fields, "prod-us")

		if diff := cmp.Diff(want, got); diff != "" || wantErr != nil {
			t.Errorf("%s\ngave %v (-want +got):\n%s", fields, errors.Join(err, wantErr), diff)
		}
	}
}

func TestAMergeKeyMustNotOverwriteAnEarlierKey(t *testing.T) {
	const first = "clusters:\n- &one {name: one, kubeVersion: '1.30', variables: &eu {env: prod, domain: eu, dns: &dns {ttl: 1}}}\n- "

	for entry, want := range map[string]string{
		"{name: two, variables: {domain: us, <<: *eu}}":                             `clusters.yaml:3: "domain" is overwritten by a later merge key, with the value on line 2`,
		"{name: two, variables: {domain: us, <<: [*dns, *eu]}}":                     `"domain" is overwritten`,
		"{name: two, variables: {<<: {domain: us, <<: *eu}}}":                       `"domain" is overwritten`,
		"{name: two, variables: {list: [{ttl: 2, <<: *dns}]}}":                      `"ttl" is overwritten`,
		"{kubeVersion: '1.31', <<: *one, name: two}":                                `"kubeVersion" is overwritten`,
		"{name: two}\ndefaults: {domain: us, <<: *eu}":                              `clusters.yaml:4: "domain" is overwritten`,
		"{name: two}\ndefaults: {a: 1}\n<<: {defaults: *eu}":                        `"defaults" is overwritten`,
		"{name: x, variables: &x {ttl: 2, <<: *dns}}\n- {name: two, variables: *x}": `"ttl" is overwritten`,

		"{name: two, variables: {<<: *eu, domain: us}}":                       "",
		"{name: two, variables: {<<: [{domain: us}, *eu]}}":                   "",
		"{name: two, variables: {env: 'prod', dns: {ttl: 1}, a: b, <<: *eu}}": "",
		"{name: other, variables: {domain: us, <<: *eu}}\n- {name: two}":      "",
	} {
		_, err := resolve(first+entry, ingress+"clusters: all", "two")
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngave %v, want %q", entry, err, want)
		}
	}
}

func TestASelectorMayNameEitherValueOfABoolean(t *testing.T) {
	for _, clusters := range []string{
		"{defaults: {canary: false}, clusters: [{name: one}]}",
		"{defaults: {canary: true}, clusters: [{name: one, variables: {canary: never}}]}",
		"clusters: [{name: one, variables: {canary: 'false'}}]",
		"clusters: [{name: one}, {name: invalid, variables: {canary: false, a: no}}]",
	} {
		if _, err := resolve(clusters, ingress+"clusters: [{canary: true}]", "one"); !errors.Is(err, definition.ErrNotSelected) {
			t.Errorf("%s\ngave %v, want %v", clusters, err, definition.ErrNotSelected)
		}

		d, err := resolve(clusters, ingress+"clusters: all\nexceptClusters: [{canary: true}]\noverrides: [{clusters: [{canary: true}], prune: true}]", "one")
		if err != nil || d.Spec.Prune {
			t.Errorf("%s\ngave %v, %v; want the definition without the override", clusters, d, err)
		}

		if _, err := resolve(clusters, ingress+"clusters: [{canary: ture}]", "one"); err == nil || !strings.Contains(err.Error(), "no cluster in") {
			t.Errorf("%s\ngave %v for a misspelled value, want a refusal", clusters, err)
		}
	}
}
