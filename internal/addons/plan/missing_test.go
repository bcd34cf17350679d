package plan_test

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

func TestARemovedVersionNamesTheServedOne(t *testing.T) {
	c := newCluster(t)
	definition := named("dated", widgets)
	c.established(definition + "  - {name: v1beta1, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}\n")
	c.apply(c.rendered(definition))

	eventually(t, func() bool {
		_, err := newMapper(t).RESTMapping(schema.GroupKind{Group: "plan.example.com", Kind: "dated"}, "v1beta1")

		return err != nil
	})

	// The first plan has outdated discovery data, and gets the error from its dry run.
	r := c.rendered("{apiVersion: plan.example.com/v1beta1, kind: dated, metadata: {name: one, namespace: NS}}")
	for range 2 {
		_, err := c.Plan(t.Context(), r)
		if err == nil || !strings.Contains(err.Error(), "as v1beta1, only as v1:") || strings.Contains(err.Error(), "install its CRD") {
			t.Errorf("error = %v, want it to name both versions", err)
		}
	}
}
