package plan_test

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
)

// selecting returns a configuration of two webhooks, whose selectors have a term for each key.
func selecting(kind string, keys ...string) string {
	text := "apiVersion: admissionregistration.k8s.io/v1\nkind: " + kind + "WebhookConfiguration\nmetadata: {name: NS}\nwebhooks:\n"

	for _, name := range []string{"a", "b"} {
		text += "- name: " + name + ".example.com\n  admissionReviewVersions: [v1]\n  sideEffects: None\n  clientConfig: {service: {name: none, namespace: NS}}\n"
		if len(keys) > 0 {
			text += "  namespaceSelector: " + selectorFor(keys) + "\n"
		}
	}

	return text
}

func selectorFor(keys []string) string {
	var terms []string
	for _, key := range keys {
		terms = append(terms, fmt.Sprintf(`{"key":%q,"operator":"DoesNotExist"}`, key))
	}

	return `{"matchExpressions":[` + strings.Join(terms, ",") + `]}`
}

func (c *cluster) setSelectors(manager, text string, keys ...string) {
	c.t.Helper()

	for i := range 2 {
		c.edit(manager, text, fmt.Sprintf(`[{"op":"add","path":"/webhooks/%d/namespaceSelector","value":%s}]`, i, selectorFor(keys)))
	}
}

func (c *cluster) wantSelectors(text string, keys ...string) {
	c.t.Helper()
	c.wantSettled(text)

	hooks, _, _ := unstructured.NestedSlice(c.live(c.object(text).Unstructured).Object, "webhooks")
	want := fmt.Sprint(c.object(selectorFor(keys)).Object)

	for _, hook := range hooks {
		if fields, _ := hook.(map[string]any); fmt.Sprint(fields["namespaceSelector"]) != want {
			c.t.Errorf("selector = %v, want %s", fields["namespaceSelector"], want)
		}
	}
}

const (
	enforcer     = "admissionsenforcer"
	controlPlane = "control-plane"
	managedBy    = "kubernetes.azure.com/managedby"
)

func TestTheTermsOfAKSAreRetained(t *testing.T) {
	for _, kind := range []string{"Validating", "Mutating"} {
		t.Run(kind, func(t *testing.T) {
			c := newCluster(t)
			first := selecting(kind, "one")
			c.apply(c.rendered(first))
			c.setSelectors(enforcer, first, managedBy, "one", controlPlane)
			c.wantSettled(first)

			c.setSelectors(enforcer, first, "one", controlPlane, "stray", managedBy)
			c.sync(c.upgrade(first, first))
			c.wantSelectors(first, "one", controlPlane, managedBy)

			second := selecting(kind, "two")
			c.sync(c.upgrade(first, second))
			c.wantSelectors(second, "two", controlPlane, managedBy)

			none := selecting(kind)
			c.setSelectors(enforcer, second, controlPlane, managedBy, "two")
			c.sync(c.upgrade(second, none))
			c.wantSelectors(none, controlPlane, managedBy)
		})
	}
}

func TestTheTermsOfAKSAreRemovedAfterAnOptOut(t *testing.T) {
	for _, field := range []string{"labels", "annotations"} {
		marked := func(value string, keys ...string) string {
			return strings.Replace(selecting("Validating", keys...), "{name: NS}", "{name: NS, "+field+": {admissions.enforcer/disabled: '"+value+"'}}", 1)
		}
		first := selecting("Validating", "one")

		enforced := func(t *testing.T) *cluster {
			c := newCluster(t)
			c.apply(c.rendered(first))
			c.setSelectors(enforcer, first, "one", controlPlane, managedBy)

			return c
		}

		t.Run(field+" in the source", func(t *testing.T) {
			c := enforced(t)
			c.sync(c.upgrade(first, marked("false", "one")))
			c.wantSelectors(marked("false", "one"), "one", controlPlane, managedBy)

			c.sync(c.upgrade(marked("false", "one"), marked("true", "one")))
			c.wantSelectors(marked("true", "one"), "one")
		})

		t.Run(field+" added by hand", func(t *testing.T) {
			c := enforced(t)
			o := c.object(first).Unstructured
			patch := fmt.Appendf(nil, `{"metadata":{%q:{"admissions.enforcer/disabled":"true"}}}`, field)

			if _, err := c.resource(o).Patch(t.Context(), o.GetName(), types.MergePatchType, patch, metav1.PatchOptions{FieldManager: "editor"}); err != nil {
				t.Fatal(err)
			}

			c.sync(c.upgrade(first, first))
			c.wantSelectors(first, "one")
		})
	}
}

func TestTermsLikeThoseOfAKSAreRemovedElsewhere(t *testing.T) {
	c := newCluster(t)
	first := selecting("Validating", "one", controlPlane)
	second := selecting("Validating", "one")

	c.apply(c.rendered(first))
	c.sync(c.upgrade(first, second))
	c.wantSelectors(second, "one")

	// A sync that has failed after this write is reverted.
	c.sync(c.upgrade(second, first))
	revert := c.upgrade(second, second)
	revert.Interrupted = []manifest.Set{c.rendered(first).Set}
	c.sync(revert)
	c.wantSelectors(second, "one")

	c.setSelectors("editor", second, "one", controlPlane)
	c.sync(c.upgrade(second, second))
	c.wantSelectors(second, "one")
}

func TestAWildcardStandsForEveryItemOfAList(t *testing.T) {
	c := newCluster(t)
	c.apply(c.rendered(withEnv))

	tests := []struct {
		pointer, edit string
		want          plan.Action
	}{
		{"*/image", `{"op":"replace","path":"@0/image","value":"x"},{"op":"replace","path":"@1/image","value":"x"}`, plan.Unchanged},
		{"*/image", `{"op":"replace","path":"@1/env/0/value","value":"x"}`, plan.Update},
		{"*/env/*/value", `{"op":"add","path":"@0","value":{"name":"sidecar","image":"x"}},{"op":"replace","path":"@2/env/1/value","value":"x"}`, plan.Unchanged},
		{"1/env/*", `{"op":"remove","path":"@1/env/0"},{"op":"replace","path":"@1/env/0/value","value":"x"}`, plan.Unchanged},
		{"*/args/*", `{"op":"replace","path":"@1/args","value":["a","b","c"]}`, plan.Unchanged},
		{"1/*", `{"op":"replace","path":"@1/image","value":"x"}`, plan.Unchanged},
		{"1/*", `{"op":"replace","path":"@0/image","value":"x"}`, plan.Update},
	}
	for _, test := range tests {
		c.delete(c.object(withEnv).Unstructured)
		c.apply(c.rendered(withEnv))
		c.edit("editor", withEnv, "["+strings.ReplaceAll(test.edit, "@", containers)+"]")

		r := c.upgrade(withEnv, withEnv)
		r.Ignore = []addons.IgnoredDifference{{Group: "*", Kind: "*", JSONPointers: []string{containers + test.pointer}}}

		if i := c.onlyItem(r); i.Action != test.want {
			t.Errorf("%s after %s: item = %+v, want %s", test.pointer, test.edit, i, test.want)
		}
	}
}
