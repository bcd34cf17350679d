package plan_test

import (
	"strings"
	"testing"
)

func TestHashDoesNotDependOnMasking(t *testing.T) {
	// Fairlead 0.13.0 gives the plan this hash.
	const want = "5e9deef6ceab93250b7c63b297d9d7f70cda1ba140ac1eb804359fcd985534c8"

	c := newCluster(t)
	r := c.rendered("{apiVersion: v1, kind: ConfigMap, metadata: {name: pinned-hash, namespace: default}, data: {hex: 70617373776f7264x}}")
	r.Set.Objects[0].GeneratedMarks = `[{"path":["data","hex"],"value":"70617373776f7264x"}]`

	p := c.mustPlan(r)
	if diff := p.Items[0].Diff; p.Hash != want || !strings.Contains(diff, "hex: <secret>") {
		t.Errorf("hash = %s, want %s; the diff is:\n%s", p.Hash, want, diff)
	}
}
