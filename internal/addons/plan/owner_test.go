package plan_test

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
)

func TestOwners(t *testing.T) {
	tests := map[string]struct {
		marks   string // the live object's labels and annotations
		owner   string
		tool    bool // spec.adopt allows the takeover
		blocked bool
	}{
		"of another add-on": {
			marks: `{"labels":{"rendimiento.ai/addon":"other"}}`, owner: "the add-on other", blocked: true,
		},
		"of Helm": {
			marks: `{"annotations":{"meta.helm.sh/release-name":"web","meta.helm.sh/release-namespace":"prod"}}`,
			owner: "the Helm release prod/web", tool: true, blocked: true,
		},
		"of Argo CD": {
			marks: `{"annotations":{"argocd.argoproj.io/tracking-id":"web:/ConfigMap:prod/settings"}}`,
			owner: "the Argo CD application web", tool: true, blocked: true,
		},
		"of a Flux Kustomization": {
			marks: `{"labels":{"kustomize.toolkit.fluxcd.io/name":"web","kustomize.toolkit.fluxcd.io/namespace":"prod"}}`,
			owner: "the Flux Kustomization prod/web", tool: true, blocked: true,
		},
		"of a Flux HelmRelease": {
			marks: `{"labels":{"helm.toolkit.fluxcd.io/name":"web","helm.toolkit.fluxcd.io/namespace":"prod"}}`,
			owner: "the Flux HelmRelease prod/web", tool: true, blocked: true,
		},
		"unowned, with labels that any chart sets": {
			marks: `{"labels":{"app.kubernetes.io/managed-by":"Helm","app.kubernetes.io/instance":"web"}}`,
		},
		"already adopted from Helm": {
			marks: `{"labels":{"rendimiento.ai/addon":"shop"},"annotations":{"meta.helm.sh/release-name":"web","meta.helm.sh/release-namespace":"prod"}}`,
			owner: "the Helm release prod/web",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			o := c.object(configMap)
			c.applyAs("another", o.Unstructured)
			c.patch(o.Unstructured, `{"metadata":`+test.marks+`}`)
			for adopt, blocked := range map[bool]bool{false: test.blocked, true: test.blocked && !test.tool} {
				r := c.rendered(configMap)
				r.Adopt = adopt
				i := c.onlyItem(r)
				if i.Action != plan.Unchanged || i.Diff != "" {
					t.Errorf("the marks are a change: %+v", i)
				}
				if i.Owner != test.owner || (i.Blocked != "") != blocked {
					t.Errorf("with adopt %v, it is %q's, blocked %q; want %q, blocked %v", adopt, i.Owner, i.Blocked, test.owner, blocked)
				}
			}
		})
	}
}

func TestAdoption(t *testing.T) {
	c := newCluster(t)
	o := c.object(configMap)
	c.applyAs("another", o.Unstructured)

	t.Run("an object that nobody marked is adopted", func(t *testing.T) {
		if i := c.onlyItem(c.rendered(configMap)); !i.Adopts || !i.Unmarked || i.Action != plan.Unchanged {
			t.Errorf("it is planned as %+v", i)
		}
	})
	t.Run("its changes are shown", func(t *testing.T) {
		i := c.onlyItem(c.rendered(strings.Replace(configMap, "blue", "red", 1)))
		if !i.Adopts || i.Action != plan.Update || strings.Contains(i.Diff, addons.LabelAddon) {
			t.Errorf("it is planned as %+v", i)
		}
	})
	t.Run("one of the inventory is ours, though its label is gone", func(t *testing.T) {
		r := c.rendered(configMap)
		r.Previous = []plan.Owned{{ID: o.ID(), UID: c.uid(o.Unstructured)}}
		if i := c.onlyItem(r); i.Adopts || !i.Unmarked {
			t.Errorf("it is planned as %+v", i)
		}
	})
	t.Run("one with our label is ours", func(t *testing.T) {
		c.patch(o.Unstructured, `{"metadata":{"labels":{"rendimiento.ai/addon":"shop"}}}`)
		if i := c.onlyItem(c.rendered(configMap)); i.Adopts || i.Unmarked {
			t.Errorf("it is planned as %+v", i)
		}
	})
}

func TestBeingDeleted(t *testing.T) {
	c := newCluster(t)
	r := c.rendered(configMap)
	c.apply(r)
	o := r.Set.Objects[0].Unstructured
	c.patch(o, `{"metadata":{"finalizers":["example.com/wait"]}}`)
	c.delete(o)
	if i := c.onlyItem(r); !strings.Contains(i.Blocked, "being deleted, and waits for example.com/wait") {
		t.Errorf("it is planned as %+v", i)
	}
	c.patch(o, `{"metadata":{"finalizers":null}}`)
}

// Another tool's object has fields that are not rendered. Taking over that tool's fields removes them, which
// the diff must show.
func TestAdoptionMigratesFields(t *testing.T) {
	const more = `
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  namespace: NS
  labels: {app.kubernetes.io/managed-by: Helm}
  annotations: {meta.helm.sh/release-name: web, meta.helm.sh/release-namespace: NS}
spec:
  replicas: 2
  minReadySeconds: 7
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - {name: web, image: "web:1", env: [{name: A, value: a}, {name: B, value: b}]}
`
	tests := map[string]struct {
		manager, text string
		action        plan.Action
		diff          []string
	}{
		"only defaults and ownership marks are extra": {
			manager: "helm", action: plan.Unchanged,
			text: strings.NewReplacer("  minReadySeconds: 7\n", "", ", env: [{name: A, value: a}, {name: B, value: b}]", "").Replace(more),
		},
		"Helm owns extra fields":               {manager: "helm", text: more, action: plan.Update, diff: []string{"-  minReadySeconds: 7", "-        - name: B"}},
		"an unknown manager owns extra fields": {manager: "somebody", text: more, action: plan.Unchanged},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			o := c.object(test.text)
			if _, err := c.resource(o.Unstructured).Create(t.Context(), o.Unstructured, metav1.CreateOptions{FieldManager: test.manager}); err != nil {
				t.Fatal(err)
			}
			r := c.rendered(deployment)
			r.Adopt = true
			i := c.onlyItem(r)
			if i.Action != test.action || !i.Adopts || i.Blocked != "" {
				t.Errorf("it is planned as %+v", i)
			}
			for _, line := range test.diff {
				if !strings.Contains(i.Diff, line) {
					t.Errorf("the diff has no %q:\n%s", line, i.Diff)
				}
			}
		})
	}
}

// Fields that the API server defaulted for an object's creator are not changes, whether or not they can be
// migrated.
func TestAdoptionIgnoresServerDefaults(t *testing.T) {
	tests := map[string]struct {
		text, more string
		migrates   bool
	}{
		"the address of a Service": {
			text: "apiVersion: v1\nkind: Service\nmetadata: {name: web, namespace: NS}\nspec: {type: NodePort, ports: [{port: 80}]}\n", migrates: true,
		},
		"the selector of a Job":            {text: job, migrates: true},
		"the claims of a StatefulSet":      {text: statefulSet, migrates: true},
		"the finalizer of a claim":         {text: claim, migrates: true},
		"the policies of a StorageClass":   {text: storageClass, migrates: true},
		"the subjects of a RoleBinding":    {text: binding, migrates: true},
		"the tolerations of a Pod":         {text: pod, migrates: true},
		"an extra field that is immutable": {text: configMap, more: "immutable: true\n"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.apply(c.rendered(serviceAccount))
			o := c.object(test.text + test.more)
			if _, err := c.resource(o.Unstructured).Create(t.Context(), o.Unstructured, metav1.CreateOptions{FieldManager: "helm"}); err != nil {
				t.Fatal(err)
			}
			if o.GetNamespace() == "" {
				t.Cleanup(func() { c.delete(o.Unstructured) })
			}
			if i := c.onlyItem(c.rendered(test.text)); i.Action != plan.Unchanged || !i.Adopts || i.Migrates != test.migrates {
				t.Errorf("it is planned as %+v", i)
			}
		})
	}
}

// createNamespace leaves an existing namespace unchanged, whatever its owner, like `helm install
// --create-namespace`.
func TestCreateNamespaceLeavesExistingNamespaceUnchanged(t *testing.T) {
	for name, marks := range map[string]string{
		"by nobody in particular": `{"labels":{"pod-security.kubernetes.io/enforce":"privileged"}}`,
		"by another add-on":       `{"labels":{"rendimiento.ai/addon":"other"}}`,
		"by Argo CD":              `{"annotations":{"argocd.argoproj.io/tracking-id":"web:/Namespace:web"}}`,
	} {
		t.Run("made "+name, func(t *testing.T) {
			c := newCluster(t)
			namespace := c.object("apiVersion: v1\nkind: Namespace\nmetadata: {name: NS-shared}\n")
			c.applyAs("kubectl", namespace.Unstructured)
			c.patch(namespace.Unstructured, `{"metadata":`+marks+`}`)
			set := manifest.WithNamespace(manifest.Set{}, namespace.GetName(), "spec.createNamespace")
			r := plan.Request{Addon: addon, Set: manifest.Label(set, addons.LabelAddon, addon)}
			i := c.onlyItem(r)
			if i.Action != plan.Unchanged || i.Blocked != "" || i.Unmarked || i.Adopts || i.Migrates {
				t.Errorf("it is planned as %+v", i)
			}
			c.delete(namespace.Unstructured)
		})
	}
}
