//go:build verify

package addons_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const readsSettings = "substitute: {from: [{configMapRef: {name: settings}}]}"

// setVariables replaces the keys of the ConfigMap settings, and renders the add-on as the watcher would.
func (c *simulated) setVariables(variables map[string]string) {
	o := &unstructured.Unstructured{}
	o.SetAPIVersion("v1")
	o.SetKind("ConfigMap")
	o.SetName("settings")
	c.must(unstructured.SetNestedStringMap(o.Object, variables, "data"))
	c.must(c.Client.Update(c.Context(), o))

	c.render(c.app())
}

func TestAHiddenVariableIsNoRotatedSecret(t *testing.T) {
	t.Parallel()

	p := newHidingPair(t, hidingDefinition("values: {tag: v1, mode: '${mode}'}", readsSettings))

	p.production.setKey("Secret", "login", "password", "rotated-password")
	p.production.setVariables(map[string]string{"mode": "from-a-key", "unused": "new"})
	p.pass(2)
	p.expect("rotated-password", true, false)

	p.production.setKey("Secret", "login", "password", "second-password")
	p.production.setVariables(map[string]string{"mode": "untested", "unused": "new"})
	p.pass(2)
	p.expect("untested", false, true)
}

func TestAVariableCountsOnlyIfItIsReadAndHasChanged(t *testing.T) {
	t.Parallel()

	p := newHidingPair(t, hidingDefinition("values: {tag: v1, mode: '${mode}'}", readsSettings))

	// The clusters differ in their tags, so that only the same edits can cover a change.
	const tag = "tag: '${{ cluster.domain }}-"

	p.staging.setVariables(map[string]string{"mode": "from-a-key", "region": "north"})
	p.production.setVariables(map[string]string{"mode": "from-a-key", "region": "south"})
	p.define("values: {"+tag+"v2', mode: '${mode}'}", readsSettings)
	p.pass(3)
	p.expect("p0-v2", true, false)

	p.define("values: {"+tag+"v2', mode: '${mode}', other: '${region}'}", readsSettings)
	p.pass(3)
	p.expect("south", true, false)

	p.staging.setVariables(map[string]string{"mode": "from-a-key", "region": "east"})
	p.production.setVariables(map[string]string{"mode": "from-a-key", "region": "west"})
	p.pass(3)
	p.expect("west", false, true)
}
