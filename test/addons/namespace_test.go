//go:build verify

package addons_test

import (
	"fmt"
	"os"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// sharesNamespace follows two folders that list one Namespace.
func sharesNamespace(a env) {
	b := a.subtest(a.T, a.name+"-b")
	name := a.name + "-mon"
	repos := map[string]string{a.name: a.TempDir(), b.name: a.TempDir()}
	// list commits a folder with a ConfigMap and, unless labels is empty, the Namespace.
	list := func(e env, labels string) {
		text := fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}}\n", e.name)
		if labels != "" {
			text += fmt.Sprintf("---\n{apiVersion: v1, kind: Namespace, metadata: {name: %s, labels: %s}}\n", name, labels)
		}
		e.must(os.WriteFile(filepath.Join(repos[e.name], "all.yaml"), []byte(text), 0o600))
		e.run("git", "init", repos[e.name])
		e.commit(repos[e.name])
	}
	change := func(e env, labels string, want addons.Phase) addons.AddonStatus {
		e.Helper()
		list(e, labels)
		return e.refresh(want)
	}
	live := func() (ns corev1.Namespace) {
		a.must(a.client.Get(a.Context(), client.ObjectKey{Name: name}, &ns))
		return ns
	}
	labels := func() snapshot {
		all := live().Labels
		delete(all, addons.LabelAddon)
		delete(all, corev1.LabelMetadataName)
		return all
	}
	settled := func(step string, want snapshot, sides ...env) {
		a.Helper()
		before := live().ResourceVersion
		for _, e := range sides {
			e.refresh(addons.PhaseSynced)
		}
		a.equal(step, want, labels())
		a.equal(step, snapshot{"resourceVersion": before}, snapshot{"resourceVersion": live().ResourceVersion})
	}
	install := func(e env, labels string) {
		list(e, labels)
		e.install(addons.AddonSpec{Namespace: name, Source: addons.AddonSource{Git: &addons.GitSource{Repo: repos[e.name], Path: "."}}})
	}
	install(a, "{both: v1, also: x, a: x}")
	install(b, "{both: v1, also: x, b: x}")
	settled("both list it", snapshot{"both": "v1", "also": "x", "a": "x", "b": "x"}, a, b)

	a.kubectl("label", "namespace", name, "a-", "b-")
	eventually.Within(a, "both correct their drift", timeout, func() bool { return labels()["a"]+labels()["b"] == "xx" })

	s := change(a, "{both: v2, also: x, a: x}", addons.PhaseBlocked)
	a.contains(s.Message, "the add-on "+b.name+" sets .metadata.labels.both to another value")
	settled("they disagree", snapshot{"both": "v1", "also": "x", "a": "x", "b": "x"}, b)
	change(b, "{both: v2, also: x, b: x}", addons.PhaseSynced)
	a.await("they agree again", func(s addons.AddonStatus) bool { return s.Phase == addons.PhaseSynced })

	change(a, "{both: v2, a: x}", addons.PhaseSynced)
	settled("one drops a common label", snapshot{"both": "v2", "also": "x", "a": "x", "b": "x"}, a, b)
	change(b, "", addons.PhaseSynced)
	settled("the second drops the Namespace", snapshot{"both": "v2", "also": "x", "a": "x", "b": "x"}, a, b)
	change(b, "{both: v2, b: x}", addons.PhaseSynced)
	// The first add-on's field manager still has the label, until its drift correction finds that no add-on lists it.
	eventually.Within(a, "the label that both dropped is removed", timeout, func() bool { return labels()["also"] == "" })
	a.remove(true)
	settled("the first is uninstalled", snapshot{"both": "v2", "a": "x", "b": "x"}, b)
	change(b, "{b: changed}", addons.PhaseSynced)
	settled("the last drops a label", snapshot{"a": "x", "b": "changed"}, b)
	change(b, "{c: x}", addons.PhaseSynced)
	settled("the last drops its own label", snapshot{"a": "x", "c": "x"}, b)
}
