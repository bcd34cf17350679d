//go:build verify

package addons_test

import (
	"fmt"
	"os"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
)

// continuesRenamedRelease renames an add-on in both orders of events, and back.
func continuesRenamedRelease(o operator) {
	spec, _ := o.serve("testdata/folders/renamed/chart")
	spec.Namespace = o.name
	spec.Values = "v: a"
	o.install(spec)
	before := o.setValues("v: b")
	state := func() string {
		return o.field("Secret.v1.", "pw", "data", "p") + o.field("ConfigMap.v1.", "init", "metadata", "uid") + o.field("ConfigMap.v1.", "migrate", "metadata", "uid")
	}
	want := state()
	continued := func(e env) {
		e.Helper()
		s := e.await("the release continues", func(s addons.AddonStatus) bool { return s.Phase == addons.PhaseSynced })
		o.wantEqual("releases of "+e.name, releases(s), releases(before))
		o.wantEqual("the password and the hooks", state(), want)
	}

	// The new Addon comes first. It needs no approval, because nothing changes.
	renamed := o.subtest(o.T, o.name+"-2")
	spec.ReleaseName = o.name
	spec.Values = "v: b"
	spec.ManualSync = true
	renamed.reconciled(renamed.create(spec), addons.PhaseBlocked)
	o.remove(false)
	continued(renamed)

	renamed.edit(`{"spec":{"manualSync":false}}`, addons.PhaseSynced)
	before = renamed.setValues("v: c")
	o.wantEqual("after an upgrade", releases(before), "1 install Succeeded, 2 upgrade Succeeded, 3 upgrade Succeeded")
	want = state()

	// The old Addon goes first.
	renamed.remove(false)
	spec.ReleaseName = ""
	spec.Values = "v: c"
	o.create(spec)
	continued(o.env)
	o.cli("rollback", "--to-revision", "1")
	o.wantEqual("after a rollback to before the renames", o.app(), "a")
}

// renamesInGit renames an add-on in one commit, and back in a commit that also changes it.
func renamesInGit(o operator) {
	define := func(name, values string) map[string]string {
		return map[string]string{"addons/a.yaml": fmt.Sprintf("{name: %s, namespace: %s, releaseName: db, prune: true, git: {path: c}, values: %s}", name, o.name, values)}
	}
	files := define(o.name, "{v: a}")
	for _, name := range []string{"Chart.yaml", "templates/all.yaml"} {
		text, err := os.ReadFile("testdata/folders/renamed/chart/" + name)
		o.must(err)
		files["c/"+name] = string(text)
	}
	g := o.gitSync(testutil.NewGitRepo(o.T, files), addons.GitSyncSpec{})
	g.awaitAddon(o.env, "1 install Succeeded")
	password := o.field("Secret.v1.", "pw", "data", "p")
	hook := o.field("ConfigMap.v1.", "init", "metadata", "uid")

	renamed := o.subtest(o.T, o.name+"-2")
	g.Push("Rename", define(renamed.name, "{v: a}"))
	g.awaitAddon(renamed, "1 install Succeeded")
	o.wantEqual("the password", o.field("Secret.v1.", "pw", "data", "p"), password)
	o.wantEqual("the label", o.field("Secret.v1.", "pw", "metadata", "labels", addons.LabelAddon), renamed.name)

	g.Push("Rename back, and upgrade", define(o.name, "{v: b}"))
	g.awaitAddon(o.env, "1 install Succeeded, 2 upgrade Succeeded")
	o.wantEqual("the install hook", o.field("ConfigMap.v1.", "init", "metadata", "uid"), hook)
	o.wantEqual("the value", o.app(), "b")
}
