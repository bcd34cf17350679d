//go:build verify

package addons_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// survivesRevertsInGit removes an add-on's definition from git twice, first without and then with an uninstall,
// and reverts each commit. Finally it ejects the add-on to Helm. No step may change the add-on's objects.
func survivesRevertsInGit(o operator) {
	dir := o.repository("reverted").Source.Git.Repo
	git := func(args ...string) {
		o.run("git", append([]string{"-C", dir, "-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...)
	}
	file := "addons/" + o.name + ".yaml"
	o.must(os.WriteFile(filepath.Join(dir, file), fmt.Appendf(nil, "name: %[1]s\nnamespace: %[1]s\nprune: true\ngit: {path: apps/db}\n", o.name), 0o600))
	o.commit(dir)
	remote := o.TempDir()
	git("clone", "--bare", ".", remote)
	sync := &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: o.name}, Spec: addons.GitSyncSpec{Repo: remote}}
	o.must(o.client.Create(o.Context(), sync))
	o.Cleanup(func() { _ = o.client.Delete(context.Background(), sync) })
	until := func(what string, ok func() bool) {
		o.Helper()
		git("push", remote, "HEAD")
		eventually.Within(o, what, timeout, func() bool { // keep refreshing: branch heads are cached for a few seconds
			refresh := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"%d"}}}`, addons.AnnotationRefresh, time.Now().Unix()/2)
			o.must(o.client.Patch(o.Context(), sync, client.RawPatch(types.MergePatchType, refresh)))
			return ok()
		})
	}
	phase := func(want string) {
		until("the phase is "+want, func() bool { return o.field(addonKind, o.name, "status", "phase") == want })
	}
	versions := func() string { return o.version("Secret.v1.", "db") + " " + o.version("ConfigMap.v1.", "init") }
	phase("Synced")
	before := versions()

	git("rm", file)
	git("commit", "-m", "Remove it")
	phase("absent")
	git("revert", "--no-edit", "HEAD")
	phase("Synced")
	o.wantEqual("after reverting a removal", versions(), before)

	git("rm", file)
	git("commit", "-m", "Uninstall it\n\nFairlead-Uninstall: "+o.name)
	until("the pre-delete hook runs", func() bool { return o.version("Pod.v1.", "backup") != "absent" })
	git("revert", "--no-edit", "HEAD")
	phase("Synced")
	o.wantEqual("after reverting an uninstall", versions(), before)

	for _, step := range [][2]string{{"suspend", "Suspended"}, {"resume", "Synced"}} {
		o.cli(step[0])
		git("pull", "--ff-only", remote)
		phase(step[1])
	}
	o.awaitCommitsInTimeline("resume "+o.name, "suspend "+o.name)

	o.cli("eject")
	o.run("helm", "status", o.name)
	o.wantEqual("after an eject", versions(), before)
}

// awaitCommitsInTimeline waits until the timeline credits a caller with these commits, newest first.
func (o operator) awaitCommitsInTimeline(subjects ...string) {
	o.Helper()
	c := o.apiClient()
	eventually.Sees(o, "the timeline has the commits", timeout, func() (bool, string) {
		page, err := c.Activity(o.Context(), api.ActivityFilter{Action: api.ActionEdit, Name: o.name})
		credited := func(e api.Activity, subject string) bool {
			return e.Subject == subject && e.Who != "" && e.Commit != ""
		}
		return slices.EqualFunc(page.Entries, subjects, credited), fmt.Sprintf("%+v, error %v", page.Entries, err)
	})
}
