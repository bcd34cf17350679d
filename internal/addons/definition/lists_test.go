package definition_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/definition"
)

// withOverrides returns a definition whose shared fields are on line 5, and whose overrides start on line 7.
func withOverrides(shared string, overrides ...string) string {
	text := ingress + "clusters: all\n" + shared + "\noverrides:\n"
	for _, o := range overrides {
		text += "- {clusters: [prod-us], " + o + "}\n"
	}

	return text
}

func checkLists(t *testing.T, text, cluster string, existing *addons.AddonSpec) string {
	t.Helper()

	template, err := definition.ParseTemplate("ingress.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}

	return fmt.Sprint(template.CheckLists(definition.ParseClusters("clusters.yaml", []byte(clustersFile)), cluster, existing))
}

func TestAnOverrideAppendsOrReplaces(t *testing.T) {
	const appendC, onlyC = "lists: append, valuesFiles: [c]", "valuesFiles: [c]"

	for name, test := range map[string]struct {
		overrides []string
		want      string
		drops     bool
	}{
		"append":                         {overrides: []string{appendC}, want: "a, prod, c"},
		"append twice":                   {overrides: []string{appendC, "lists: append, valuesFiles: [d]"}, want: "a, prod, c, d"},
		"a repeated entry comes last":    {overrides: []string{"lists: append, valuesFiles: [c, a]"}, want: "prod, c, a"},
		"entries are compared resolved":  {overrides: []string{"lists: append, valuesFiles: [prod, c]"}, want: "a, prod, c"},
		"append to another list":         {overrides: []string{"lists: append, dependsOn: []"}, want: "a, prod"},
		"append after a removal":         {overrides: []string{"valuesFiles: null", appendC}, want: "c"},
		"replace":                        {overrides: []string{"lists: replace, " + onlyC}, want: "c"},
		"an empty list replaces":         {overrides: []string{"lists: append, valuesFiles: []"}},
		"null replaces":                  {overrides: []string{"valuesFiles: null"}},
		"every entry is repeated":        {overrides: []string{"valuesFiles: [prod, c, a]"}, want: "prod, c, a"},
		"a drop":                         {overrides: []string{"valuesFiles: [a]"}, want: "a", drops: true},
		"a drop of an override's entry":  {overrides: []string{appendC, "valuesFiles: [a, prod]"}, want: "a, prod", drops: true},
		"a drop before an append":        {overrides: []string{"valuesFiles: [a]", appendC}, want: "a, c", drops: true},
		"a drop by an empty field":       {overrides: []string{"valuesFiles: ", onlyC}, want: "c", drops: true},
		"a drop before a replacement":    {overrides: []string{"valuesFiles: [a]", "lists: replace, " + onlyC}, want: "c"},
		"a drop that a later one undoes": {overrides: []string{"valuesFiles: [a]", "valuesFiles: [a, prod]"}, want: "a, prod"},
	} {
		t.Run(name, func(t *testing.T) {
			text := withOverrides("valuesFiles: [a, '${{ cluster.env }}']", test.overrides...)
			want, wantErr := definition.Parse("ingress.yaml", []byte(ingress+"valuesFiles: ["+test.want+"]"))

			got, err := resolve(clustersFile, text, "prod-us")
			if err := errors.Join(err, wantErr); err != nil {
				t.Fatal(err)
			}

			if diff := cmp.Diff(fmt.Sprint(want.Spec.ValuesFiles), fmt.Sprint(got.Spec.ValuesFiles)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}

			if refusal := checkLists(t, text, "prod-us", nil); strings.Contains(refusal, "drops") != test.drops {
				t.Errorf("CheckLists = %s, want a refusal: %t", refusal, test.drops)
			}
		})
	}
}

func TestADropIsRefusedUnlessTheListExists(t *testing.T) {
	for name, test := range map[string]struct{ entry, shown string }{
		"valuesFiles":       {"%s", `"shared"`},
		"valuesFrom":        {"{secretRef: {name: %s}}", `{"secretRef":{"name":"shared"}}`},
		"patches":           {"{patch: '{apiVersion: v1, kind: Service, metadata: {name: %s}}'}", "the patch"},
		"ignoreDifferences": {"{kind: Job, jsonPointers: [/%s]}", `{"jsonPointers":["/shared"],"kind":"Job"}`},
		"dependsOn":         {"{name: %s}", `{"name":"shared"}`},
		"windows":           {"{cron: '0 2 * * *', duration: DURATION, timeZone: UTC}", `{"cron":"0 2 * * *","duration":"1h","timeZone":"UTC"}`},
	} {
		t.Run(name, func(t *testing.T) {
			list := func(id string) string {
				entry := strings.NewReplacer("%s", id, "DURATION", map[string]string{"shared": "1h", "own": "2h"}[id]).Replace(test.entry)
				return name + ": [" + entry + "]"
			}
			text := withOverrides(list("shared"), list("own"))
			staging, stagingErr := resolve(clustersFile, text, "staging")

			prod, err := resolve(clustersFile, text, "prod-us")
			if err := errors.Join(err, stagingErr); err != nil {
				t.Fatal(err)
			}

			definition.SetDefaults(&prod.Spec)

			refusal := "ingress.yaml:7: in cluster prod-us, this override drops " + test.shown + " (line 5) from " + name +
				": add `lists: append` to the override to keep it, or `lists: replace` to drop it"
			want := []string{refusal, refusal, "<nil>", "<nil>"}
			got := []string{
				checkLists(t, text, "prod-us", nil), checkLists(t, text, "prod-us", &staging.Spec),
				checkLists(t, text, "prod-us", &prod.Spec), checkLists(t, text, "staging", nil),
			}

			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("without an Addon, with another list, with that list, and in another cluster (-want +got):\n%s", diff)
			}
		})
	}
}

func TestMistakesAboutLists(t *testing.T) {
	for text, want := range map[string]string{
		withOverrides("", "lists: merge, valuesFiles: [a]"):                                   "ingress.yaml:7: lists must be append or replace",
		withOverrides("", "lists: , valuesFiles: [a]"):                                        "ingress.yaml:7: lists must be append or replace",
		withOverrides("", "lists: append, values: {hosts: [a]}"):                              "ingress.yaml:7: `lists: append` applies only to dependsOn, ",
		withOverrides("lists: append", "prune: true"):                                         "ingress.yaml:5: lists is not allowed in a definition: put it in an override",
		withOverrides("valuesFiles: [a]", "lists: append, valuesFiles: b"):                    "ingress.yaml:7: valuesFiles must be a list",
		withOverrides("dependsOn: [{names: a}]", "lists: append, dependsOn: [{name: b}]"):     `ingress.yaml:5: unknown field "dependsOn[0].names"`,
		withOverrides("dependsOn: [{name: a}]", "lists: append, dependsOn: [{names: b}]"):     `ingress.yaml:7: unknown field "dependsOn[1].names"`,
		withOverrides("valuesFiles: ['${{ cluster.x }}']", "lists: append, valuesFiles: [b]"): "ingress.yaml:5: cluster prod-us has no variable x",
	} {
		if _, err := resolve(clustersFile, text, "prod-us"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s\ngave %v, want %q", text, err, want)
		}
	}
}
