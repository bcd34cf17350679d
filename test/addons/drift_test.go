//go:build verify

package addons_test

import (
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// tamper applies a JSON patch as the field manager "rival".
func (e env) tamper(o client.Object, name, patch string) {
	e.Helper()
	o.SetNamespace(e.name)
	o.SetName(name)
	e.must(e.client.Patch(e.Context(), o, client.RawPatch(types.JSONPatchType, []byte(patch)), client.FieldOwner("rival")))
}

func (e env) editConfigMap() {
	e.tamper(&corev1.ConfigMap{}, "a", `[{"op":"replace","path":"/data/a","value":"edited"}]`)
}

// awaitHeals waits until status.history has the install and n heals (drift corrections).
func (e env) awaitHeals(n int) addons.AddonStatus {
	e.Helper()
	return e.await(fmt.Sprint("heal ", n), func(s addons.AddonStatus) bool { return len(s.History) == 1+n })
}

// wantFields checks the given fields of the live objects in the namespace. An empty value means absent.
func (e env) wantFields(want snapshot) {
	e.Helper()
	live, got := e.snapshot(nil), snapshot{}
	for field := range want {
		got[field] = live[field]
	}
	e.equal("live fields", want, got)
}

func healsDrift(e env) {
	spec, repository := e.serve("testdata/charts/drift")
	e.install(spec)
	repository.Close()
	e.must(e.client.Delete(e.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: e.name, Name: "b"}}))
	e.awaitHeals(1)

	// From here on every reconcile fails. The next repair therefore comes from the drift watch, and not from a
	// reconcile that a late signal started.
	e.edit(`{"spec":{"source":{"helm":{"version":"2.0.0"}}}}`, addons.PhaseError)
	e.editConfigMap()
	s := e.await("the failed change and another heal", func(s addons.AddonStatus) bool { return len(s.History) == 4 })
	e.contains(s.History[3].Message, "healed: update ConfigMap s-drift/a (.data.a changed by rival)")
	if s.Phase != addons.PhaseError {
		e.Errorf("healing hid the source's failure: phase %s", s.Phase)
	}
	e.wantFields(snapshot{"ConfigMap a .data.a": "b", "ConfigMap b .data.a": "b"})
	e.remove(true)
	e.equal("after the uninstall", snapshot{}, e.versions(nil))
}

func healsMergeKeys(e env) {
	const containers = "/spec/template/spec/containers/"
	e.install(e.repository("web"))
	e.tamper(&appsv1.Deployment{}, "web", `[{"op":"add","path":"`+containers+`-","value":{"name":"sidecar","image":"example.test/mesh:1"}}]`)
	want := e.snapshot(nil)
	for i, edit := range []struct {
		object      client.Object
		path, value string
	}{
		{&corev1.Service{}, "/spec/ports/0/port", "81"},
		{&appsv1.Deployment{}, containers + "0/env/0/name", `"OTHER"`},
		{&appsv1.Deployment{}, containers + "0/ports/0/containerPort", "9090"},
		{&appsv1.Deployment{}, containers + "0/name", `"renamed"`},
	} {
		e.tamper(edit.object, "web", fmt.Sprintf(`[{"op":"replace","path":%q,"value":%s}]`, edit.path, edit.value))
		e.awaitHeals(i + 1)
		got := e.snapshot(nil)
		want["Deployment web .metadata.generation"] = got["Deployment web .metadata.generation"]
		e.equal(edit.path, want, got)
	}
	e.resyncWritesNothing(nil)
}

func backsOffFromConflict(e env) {
	e.install(e.repository("argo-flux-keep"))
	for i := range 5 {
		e.editConfigMap()
		e.awaitHeals(i + 1)
	}
	// A pause on a busy machine resets Fairlead's count of repairs, so keep editing until the conflict is
	// reported.
	eventually.Within(e, "the conflict is reported", timeout, func() bool {
		e.editConfigMap()
		return e.warned("FieldConflict", ".data.a changed by rival")
	})
}

func reportsDriftWhenManual(e env) {
	e.install(e.repository("argo-flux-keep"))
	e.edit(`{"spec":{"manualSync":true}}`, addons.PhaseSynced)
	e.editConfigMap()
	e.await("drift is reported", func(s addons.AddonStatus) bool { return s.Phase == addons.PhaseOutOfSync })
	e.wantFields(snapshot{"ConfigMap a .data.a": "edited"})
	e.tamper(&corev1.ConfigMap{}, "a", `[{"op":"replace","path":"/data/a","value":"b"}]`)
	e.await("the plan is withdrawn", func(s addons.AddonStatus) bool { return s.Phase == addons.PhaseSynced })
}
