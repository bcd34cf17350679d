package plan_test

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"example.com/fairlead/internal/addons/apply"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
)

const mutatingWebhook = `
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: NS}
webhooks:
- name: mutate.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  timeoutSeconds: 30
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: NS}}
  rules: [{apiGroups: ["*"], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: ["*"], scope: Namespaced}]
  clientConfig: `

// mutate registers a webhook that passes each object of the namespace to change, and waits until it is called.
func (c *cluster) mutate(change func(o *unstructured.Unstructured, creates bool)) {
	c.t.Helper()

	var called atomic.Bool

	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview

		o := &unstructured.Unstructured{}
		if json.NewDecoder(r.Body).Decode(&review) != nil || o.UnmarshalJSON(review.Request.Object.Raw) != nil {
			c.t.Error("the webhook got a malformed request")

			return
		}

		called.Store(true)
		change(o, review.Request.Operation == admissionv1.Create)

		var operations []any
		for field, value := range o.Object {
			operations = append(operations, map[string]any{"op": "add", "path": "/" + field, "value": value})
		}

		patch, _ := json.Marshal(operations) // it was decoded from JSON
		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true, Patch: patch, PatchType: new(admissionv1.PatchTypeJSONPatch)}

		if err := json.NewEncoder(w).Encode(review); err != nil {
			c.t.Error(err)
		}
	}))
	c.t.Cleanup(server.Close)

	ca := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	config := c.object(mutatingWebhook + fmt.Sprintf("{url: %q}", server.URL))
	hooks, _ := config.Object["webhooks"].([]any)
	hook, _ := hooks[0].(map[string]any)
	c.set(hook, ca, "clientConfig", "caBundle")
	c.applyAs("test", config.Unstructured)

	probe := c.object(strings.Replace(configMap, "settings", "probe", 1)).Unstructured

	eventually(c.t, func() bool {
		_, err := c.resource(probe).Create(c.t.Context(), probe, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})

		return err == nil && called.Load()
	})
}

func (c *cluster) set(object map[string]any, value any, path ...string) {
	if err := unstructured.SetNestedField(object, value, path...); err != nil {
		c.t.Error(err)
	}
}

// stampEachWrite registers a webhook that writes a new value into annotations, an env variable and a leading sidecar.
func (c *cluster) stampEachWrite() {
	c.t.Helper()

	var writes atomic.Int64

	c.mutate(func(o *unstructured.Unstructured, _ bool) {
		stamp := fmt.Sprint("stamp-", writes.Add(1))
		c.set(o.Object, stamp, "metadata", "annotations", "stamp")

		containers, found, _ := unstructured.NestedSlice(o.Object, "spec", "template", "spec", "containers")
		if !found {
			return
		}

		stamped := func(list []any, entry map[string]any) []any {
			others := slices.DeleteFunc(list, func(e any) bool { return strings.Contains(fmt.Sprint(e), fmt.Sprint("name:", entry["name"])) })

			return slices.Insert(others, 0, any(entry))
		}
		containers = stamped(containers, map[string]any{"name": "sidecar", "image": stamp})
		web, _ := containers[1].(map[string]any)
		env, _ := web["env"].([]any)
		web["env"] = stamped(env, map[string]any{"name": "STAMP", "value": stamp})

		c.set(o.Object, containers, "spec", "template", "spec", "containers")
		c.set(o.Object, stamp, "spec", "template", "metadata", "annotations", "stamp")
	})
}

// sync plans and applies r as a sync does, without the applied render in the rechecks. It returns the planned item.
func (c *cluster) sync(r plan.Request) plan.Item {
	c.t.Helper()
	p := c.mustPlan(r)
	r.Before.Objects = nil

	applier := apply.Applier{Planner: c.Planner}
	if _, err := applier.Apply(c.t.Context(), r, p, r.Set.Objects); err != nil {
		c.t.Fatalf("apply %+v: %v", p.Items, err)
	}

	return p.Items[0]
}

// upgrade returns the request that leads from one manifest to another, or that checks drift if they are equal.
func (c *cluster) upgrade(from, to string) plan.Request {
	r := c.rendered(to)
	r.Applied = from == to

	if !r.Applied {
		r.Before = c.rendered(from).Set
	}

	return r
}

func (c *cluster) wantSettled(text string) {
	c.t.Helper()

	if i := c.onlyItem(c.upgrade(text, text)); i.Action != plan.Unchanged || i.Unmarked || i.Blocked+i.Failed != "" {
		c.t.Errorf("item = %+v, want it unchanged", i)
	}
}

func (c *cluster) edit(manager, text, jsonPatch string) {
	c.t.Helper()

	o := c.object(text).Unstructured
	if _, err := c.resource(o).Patch(c.t.Context(), o.GetName(), types.JSONPatchType, []byte(jsonPatch), metav1.PatchOptions{FieldManager: manager}); err != nil {
		c.t.Fatal(err)
	}
}

const (
	withEnv = deployment + `        # more
      - {name: jobs, image: "jobs:1", env: [{name: A, value: a}, {name: B, value: b}], args: [x, z]}
      nodeSelector: {}
`
	containers = "/spec/template/spec/containers/"
)

func TestOnlyOwnFieldsCountBesideAStampingWebhook(t *testing.T) {
	c := newCluster(t)
	c.stampEachWrite()

	placeholders := strings.NewReplacer("image: web:1", "image: web:1, env: null", "metadata: {labels", "metadata: {annotations: {}, labels").Replace(deployment)
	repeated := strings.Replace(withEnv, "name: B", "name: A", 1)

	tests := []struct{ name, text, edit, pointer, manager string }{
		{"a key", configMap, `{"op":"replace","path":"/data/color","value":"red"}`, "/data/color", "editor"},
		{"a removed map", configMap, `{"op":"remove","path":"/data"}`, "/data/color", ""},
		{"an escaped key", strings.Replace(configMap, "NS}", "NS, annotations: {a/b: c}}", 1), `{"op":"remove","path":"/metadata/annotations/a~1b"}`, "/metadata/annotations/a~1b", ""},
		{"stringData", secret, `{"op":"replace","path":"/data/password","value":"b3RoZXI="}`, "/data/password", "editor"},
		{"an image behind a sidecar", withEnv, `{"op":"replace","path":"` + containers + `2/image","value":"x"}`, containers + "1/image", "editor"},
		{"a removed entry", withEnv, `{"op":"remove","path":"` + containers + `2/env/1"}`, containers + "1/env/1", ""},
		{"the order of entries", withEnv, `{"op":"move","from":"` + containers + `2/env/1","path":"` + containers + `2/env/0"}`, containers + "1/env", ""},
		{"an atomic list", withEnv, `{"op":"replace","path":"` + containers + `2/args","value":["z","x"]}`, containers + "1/args", "editor"},
		{"an empty atomic map", withEnv, `{"op":"add","path":"/spec/template/spec/nodeSelector","value":{"a":"b"}}`, "/spec/template/spec/nodeSelector", "editor"},
		{"placeholders", placeholders, `{"op":"replace","path":"/spec/replicas","value":7}`, "/spec/replicas", "editor"},
		{"a whole rewrite", repeated, `{"op":"replace","path":"/spec/replicas","value":7}`, "/spec/replicas", "editor"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			c := &cluster{Planner: c.Planner, t: t, ns: c.ns}
			defer c.delete(c.object(test.text).Unstructured)

			c.sync(c.rendered(test.text))
			c.wantSettled(test.text)
			c.edit("editor", test.text, "["+test.edit+"]")

			if i := c.sync(c.upgrade(test.text, test.text)); i.Action != plan.Update || i.DriftPointer != test.pointer || i.DriftManager != test.manager {
				t.Errorf("item = %+v, want an update of %s, changed by %q", i, test.pointer, test.manager)
			}

			c.wantSettled(test.text)
		})
	}
}

func TestChangesSettleBesideAStampingWebhook(t *testing.T) {
	c := newCluster(t)
	c.stampEachWrite()

	tests := []struct{ name, text, from, to, edit, diff string }{
		{name: "stringData", text: secret, from: "first", to: "second", diff: "+  password: <changed, new>"},
		{name: "a new entry", text: deployment, from: "image: web:1", to: "image: web:1, env: [{name: A, value: a}]", diff: "+        - name: A"},
		{name: "a new empty map", text: deployment, from: "image: web:1", to: "image: web:1, securityContext: {}", diff: "+        securityContext: {}"},
		{name: "a dropped entry", text: withEnv, from: ", {name: B, value: b}", diff: "-        - name: B"},
		{
			name: "a dropped key that another manager took", text: configMap, from: ", size: small",
			edit: `[{"op":"replace","path":"/data/size","value":"big"}]`, diff: "-  size: big",
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			c := &cluster{Planner: c.Planner, t: t, ns: c.ns}
			defer c.delete(c.object(test.text).Unstructured)

			c.sync(c.rendered(test.text))

			if test.edit != "" {
				c.edit("editor", test.text, test.edit)
			}

			next := strings.Replace(test.text, test.from, test.to, 1)
			if i := c.sync(c.upgrade(test.text, next)); !strings.Contains(i.Diff, test.diff) || !strings.Contains(i.Diff, "+    stamp: stamp-") {
				t.Errorf("diff = %s\nwant %q and the stamp", i.Diff, test.diff)
			}

			c.wantSettled(next)
		})
	}
}

func TestAnAdoptionDisregardsOnlyAStampOnTheObjectItself(t *testing.T) {
	c := newCluster(t)
	c.stampEachWrite()

	// The Deployment also gets a stamp in its pod template, so its adoption restarts the pods.
	for text, want := range map[string]plan.Action{configMap: plan.Unchanged, deployment: plan.Update} {
		c.applyAs("another", c.object(text).Unstructured)

		if i := c.sync(c.rendered(text)); !i.Adopts || i.Action != want {
			t.Errorf("item = %+v, want an adoption with the action %s", i, want)
		}

		c.wantSettled(text)
	}
}

func TestAnEmptiedAtomicFieldGetsItsDefault(t *testing.T) {
	const policy = "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: a, namespace: NS}\nspec: {podSelector: {}, policyTypes: [%s]}\n"

	c := newCluster(t)
	c.apply(c.rendered(fmt.Sprintf(policy, "Egress")))

	if i := c.sync(c.upgrade(fmt.Sprintf(policy, "Egress"), fmt.Sprintf(policy, ""))); i.Action != plan.Update {
		t.Errorf("item = %+v, want an update to the default, Ingress", i)
	}

	c.wantSettled(fmt.Sprintf(policy, ""))
}

func TestASelectorThatAWebhookChangedIsAWarning(t *testing.T) {
	c := newCluster(t)
	c.mutate(func(o *unstructured.Unstructured, creates bool) {
		if creates && o.GetKind() == "Deployment" {
			c.set(o.Object, "other", "spec", "selector", "matchLabels", "app")
			c.set(o.Object, "other", "spec", "template", "metadata", "labels", "app")
		}
	})
	c.sync(c.rendered(deployment))

	if i := c.onlyItem(c.upgrade(deployment, deployment)); i.Action != plan.Unchanged || !strings.HasSuffix(i.Warning, "spec.selector") {
		t.Errorf("item = %+v, want it unchanged, with a warning about spec.selector", i)
	}
}

func TestAPlanKeepsTheHashThatRelease010Published(t *testing.T) {
	c := newCluster(t)
	c.Hash = func(text []byte) string { return string(text) }
	c.stampEachWrite()
	c.sync(c.rendered(configMap))

	r := c.upgrade(configMap, strings.Replace(configMap, "blue", "red", 1))
	o := r.Set.Objects[0]
	live := c.live(o.Unstructured)

	// The input of that release's hash, with a gap for the stamp.
	fingerprint := func(stamp string) string {
		return fmt.Sprintf(`{"Object":%q,"Action":"update","UID":%q,"Desired":{"apiVersion":"v1","data":{"color":"red","size":"small"},"kind":"ConfigMap",`+
			`"metadata":{"name":"settings","namespace":%q}},"Changes":[{"Path":"/data/color","Live":"blue"}%s]}`, o.ID(), live.GetUID(), c.ns, stamp)
	}
	if got, want := c.onlyItem(r).Hash, fingerprint(""); got != want {
		t.Errorf("hash = %s, want %s", got, want)
	}

	former := fingerprint(fmt.Sprintf(`,{"Path":"/metadata/annotations/stamp","Live":%q}`, live.GetAnnotations()["stamp"]))
	r.Published = []string{"another", fmt.Sprintf(`["",%q]`, former)}

	if got := c.mustPlan(r).Hash; got != r.Published[1] {
		t.Errorf("plan hash = %s, want %s", got, r.Published[1])
	}

	if got := c.sync(r).Hash; got != former {
		t.Errorf("applied hash = %s, want %s", got, former)
	}
}

func TestAnImmutableFieldThatAWebhookChangedIsAWarning(t *testing.T) {
	c := newCluster(t)
	c.mutate(func(o *unstructured.Unstructured, creates bool) {
		switch {
		case !creates:
		case o.GetKind() == "PersistentVolumeClaim":
			c.set(o.Object, "fast", "spec", "storageClassName")
		case o.GetKind() == "Job":
			c.set(o.Object, []any{map[string]any{"name": o.GetName(), "image": "mirror/job:1"}}, "spec", "template", "spec", "containers")
		}
	})

	labelled := func(text, version string) string {
		return strings.Replace(text, "NS}", "NS, labels: {chart: "+version+"}}", 1)
	}
	tests := []struct{ name, text, field, from string }{
		{"a Job", strings.Replace(job, "once", "a", 1), `spec.template.spec.containers[name="a"].image`, "job:1"},
		{"a claim", claim, "spec.storageClassName", "slow"},
	}

	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			c := &cluster{Planner: c.Planner, t: t, ns: c.ns}
			first := labelled(test.text, "one")
			second := labelled(test.text, "two")
			creation := c.sync(c.rendered(first))

			if fresh, _, err := c.Rechecks(c.rendered(first)).Item(t.Context(), creation); err != nil || fresh.Action != plan.Unchanged {
				t.Errorf("repeated creation = %+v, %v, want it unchanged", fresh, err)
			}

			resumed := c.rendered(first)
			resumed.Resumed = true
			rollback := c.rendered(first)
			rollback.Before = rollback.Set
			rollback.Rollback = true

			for _, r := range []plan.Request{c.upgrade(first, first), resumed, rollback} {
				if i := c.onlyItem(r); i.Action != plan.Unchanged || i.Blocked+i.Failed != "" || !strings.HasSuffix(i.Warning, test.field) {
					t.Errorf("item = %+v, want it unchanged, with a warning about %s", i, test.field)
				}
			}

			c.sync(c.upgrade(first, second))
			c.edit("editor", second, `[{"op":"remove","path":"/metadata/labels/chart"}]`)
			c.sync(c.upgrade(second, second))

			if got := c.live(c.object(second).Unstructured).GetLabels()["chart"]; got != "two" {
				t.Errorf("label = %q, want two", got)
			}

			if i := c.onlyItem(c.upgrade(second, strings.Replace(second, test.from, "other", 1))); i.Blocked == "" {
				t.Errorf("changed source = %+v, want it blocked", i)
			}

			// A sync that has failed may have recreated the object from another manifest.
			revert := c.upgrade(second, second)
			revert.Interrupted = []manifest.Set{c.rendered(strings.Replace(second, test.from, "other", 1)).Set}

			if i := c.onlyItem(revert); i.Blocked+i.Failed == "" {
				t.Errorf("revert = %+v, want it refused", i)
			}

			offered := c.upgrade(second, second)
			offered.ReplaceOffered = true

			if i := c.onlyItem(offered); (i.Action == plan.Replace) != (i.ID.Kind == "Job") {
				t.Errorf("with replacePolicy, item = %+v, want only a Job replaced", i)
			}
		})
	}

	t.Run("a replaced list entry", func(t *testing.T) {
		c := &cluster{Planner: c.Planner, t: t, ns: c.ns}
		c.sync(c.rendered(job))

		if i := c.onlyItem(c.upgrade(job, job)); i.Action != plan.Unchanged || !strings.HasSuffix(i.Warning, ": spec.template") {
			t.Errorf("item = %+v, want it unchanged, with a warning about spec.template", i)
		}
	})
}
