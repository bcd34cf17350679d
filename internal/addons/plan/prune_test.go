package plan_test

import (
	"errors"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
)

func TestPrune(t *testing.T) {
	tests := map[string]struct {
		text   string
		change func(c *cluster, r *plan.Request, o manifest.Object)
		action plan.Action // empty for no item
		note   string
	}{
		"an object that is no longer rendered": {action: plan.Prune},
		"nothing if prune is not set":          {change: func(_ *cluster, r *plan.Request, _ manifest.Object) { r.Prune = false }, action: plan.Keep, note: "spec.prune is false"},
		"nothing that is gone":                 {change: func(c *cluster, _ *plan.Request, o manifest.Object) { c.delete(o.Unstructured) }},
		"nothing that was recreated": {
			change: func(c *cluster, _ *plan.Request, o manifest.Object) {
				c.delete(o.Unstructured)
				c.apply(c.rendered(configMap))
			},
			action: plan.Keep, note: "recreated by someone else",
		},
		"nothing that another add-on took": {
			change: func(c *cluster, _ *plan.Request, o manifest.Object) {
				c.patch(o.Unstructured, `{"metadata":{"labels":{"rendimiento.ai/addon":"other"}}}`)
			},
			action: plan.Keep, note: "it now belongs to add-on other",
		},
		"nothing that Helm's policy keeps": {
			change: func(c *cluster, _ *plan.Request, o manifest.Object) {
				c.patch(o.Unstructured, `{"metadata":{"annotations":{"helm.sh/resource-policy":"keep"}}}`)
			},
			action: plan.Keep, note: "helm.sh/resource-policy is keep",
		},
		"nothing that Helm's policy keeps, in any case": {
			change: func(c *cluster, _ *plan.Request, o manifest.Object) {
				c.patch(o.Unstructured, `{"metadata":{"annotations":{"helm.sh/resource-policy":" Keep "}}}`)
			},
			action: plan.Keep, note: "helm.sh/resource-policy is keep",
		},
		"what has no UID in the inventory, and our label": {
			change: func(_ *cluster, r *plan.Request, _ manifest.Object) { r.Previous[0].UID = "" }, action: plan.Prune,
		},
		"nothing that has neither UID nor label": {
			change: func(c *cluster, r *plan.Request, o manifest.Object) {
				r.Previous[0].UID = ""
				c.patch(o.Unstructured, `{"metadata":{"labels":null}}`)
			},
			action: plan.Keep, note: "neither its UID nor its label",
		},
		"nothing that is gone with its kind": {
			change: func(_ *cluster, r *plan.Request, _ manifest.Object) { r.Previous[0].ID.Group = "gone.example.com" },
		},
		"no claim":         {text: claim, action: plan.Keep, note: "a PersistentVolumeClaim is never pruned"},
		"no storage class": {text: storageClass, action: plan.Keep, note: "a StorageClass is never pruned"},
		"no definition":    {text: named("pruned", widgets), action: plan.Keep, note: "a CustomResourceDefinition is never pruned"},
		"no namespace with another add-on's label": {
			text: "apiVersion: v1\nkind: Namespace\nmetadata: {name: NS-shared}\n", action: plan.Keep, note: "a Namespace is never pruned",
			change: func(c *cluster, _ *plan.Request, o manifest.Object) {
				c.patch(o.Unstructured, `{"metadata":{"labels":{"rendimiento.ai/addon":"gone"}}}`)
			},
		},
		"no namespace": {
			text: "apiVersion: v1\nkind: Namespace\nmetadata: {name: NS-own}\n", action: plan.Keep, note: "a Namespace is never pruned",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			if test.text == "" {
				test.text = configMap
			}
			old := c.rendered(test.text)
			c.apply(old)
			o := old.Set.Objects[0]
			r := c.rendered(deployment)
			c.apply(r)
			r.Prune = true
			r.Previous = []plan.Owned{{ID: o.ID(), UID: c.uid(o.Unstructured)}}
			uid := r.Previous[0].UID
			if test.change != nil {
				test.change(c, &r, o)
			}
			p := c.mustPlan(r)
			if test.action == "" {
				if len(p.Items) != 1 {
					t.Errorf("it is planned: %+v", p.Items)
				}
				return
			}
			i := itemOf(t, p, o.GetName())
			if i.Action != test.action || !strings.Contains(i.Note, test.note) || (i.Action == plan.Prune) != (i.Diff != "") {
				t.Errorf("it is planned as %+v\nwant %s, %q", i, test.action, test.note)
			}
			if i.Action == plan.Prune && i.UID != uid {
				t.Errorf("the UID is %q, want %q", i.UID, uid)
			}
		})
	}
}

func TestEmptySetPrunesNothing(t *testing.T) {
	c := newCluster(t)
	_, err := c.Plan(t.Context(), plan.Request{Addon: addon, Prune: true, Previous: []plan.Owned{{ID: c.object(configMap).ID(), UID: "u"}}})
	if !errors.Is(err, plan.ErrEmpty) {
		t.Errorf("the error is %v, want ErrEmpty", err)
	}
}

// An Event is served under two API groups, as Ingress once was.
func TestMovedAPIGroup(t *testing.T) {
	c := newCluster(t)
	old := c.rendered(`
apiVersion: v1
kind: Event
metadata: {name: moved, namespace: NS}
involvedObject: {namespace: NS, name: web}
reason: Test
type: Normal
`)
	c.apply(old)
	r := c.rendered(`
apiVersion: events.k8s.io/v1
kind: Event
metadata: {name: moved, namespace: NS}
reason: Test
type: Normal
`)
	r.Prune = true
	uid, former := c.uid(old.Set.Objects[0].Unstructured), old.Set.Objects[0].ID()
	all := c.Mapper
	for name, test := range map[string]struct {
		known  types.UID
		mapper meta.RESTMapper
	}{
		"that is served still":                               {uid, all},
		"that is served still, and the inventory has no UID": {"", all},
		"whose former group fails discovery":                 {uid, mapperWithout{all, former.Group}},
	} {
		t.Run(name, func(t *testing.T) {
			c.Mapper, r.Previous = test.mapper, []plan.Owned{{ID: former, UID: test.known}}
			i := c.onlyItem(r)
			if i.ID.Group != "events.k8s.io" || i.Action == plan.Create || i.UID != uid {
				t.Errorf("it is planned as %+v", i)
			}
		})
	}
}

// mapperWithout is a RESTMapper whose discovery failed for one group.
type mapperWithout struct {
	meta.RESTMapper

	group string
}

func (w mapperWithout) RESTMapping(kind schema.GroupKind, versions ...string) (*meta.RESTMapping, error) {
	if kind.Group == w.group {
		failed := map[schema.GroupVersion]error{{Group: w.group, Version: "v1"}: errors.New("no answer")}
		return nil, &discovery.ErrGroupDiscoveryFailed{Groups: failed}
	}
	return w.RESTMapper.RESTMapping(kind, versions...)
}
