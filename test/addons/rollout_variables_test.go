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

// In each case, production gets a value because a key is gone, and staging never runs that value.
func TestADeletedVariableAsks(t *testing.T) {
	t.Parallel()

	inBoth := func(p *hidingPair, variables map[string]string) {
		p.staging.setVariables(variables)
		p.production.setVariables(variables)
	}

	for name, run := range map[string]func(*hidingPair){
		"after an edit that reads it and renders the same": func(p *hidingPair) {
			inBoth(p, map[string]string{"mode": "from-a-key", "other": "x"})
			p.define("values: {tag: v1, mode: '${mode:=untested}'}", readsSettings)
			p.pass(3)
			p.production.setVariables(map[string]string{"other": "x"})
		},
		"before the edit that reads it": func(p *hidingPair) {
			inBoth(p, map[string]string{"region": "north", "other": "x"})
			p.define("values: {tag: v2, mode: m}", readsSettings)
			p.pass(3)
			p.production.setVariables(map[string]string{"other": "x"})
			p.define("values: {tag: v2, mode: m, other: '${region:=untested}'}", readsSettings)
		},
		"that was the last, so that nothing is substituted": func(p *hidingPair) {
			p.define("values: {tag: v1, mode: '${untested:=fallback}'}", readsSettings)
			p.pass(3)
			p.expect("fallback", true, false)
			p.production.setVariables(map[string]string{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newHidingPair(t, hidingDefinition("values: {tag: v1, mode: from-a-key}", readsSettings))
			run(p)
			p.pass(3)
			p.expect("untested", false, true)
		})
	}
}
