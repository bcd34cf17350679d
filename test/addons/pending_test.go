//go:build verify

package addons_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func runInFolders(t *testing.T, s *stage, scenarios map[string]func(*folder)) {
	down := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(down.Close)
	together(t, scenarios, func(t *testing.T, name string, scenario func(*folder)) {
		// The clients and the API are shared, and failures belong to the subtest.
		own := &stage{env: s.env, apiURL: s.apiURL, binary: s.binary}
		own.T = t
		f := &folder{stage: own, name: name, repo: t.TempDir()}
		f.follow = fmt.Sprintf(`{"follow":[{"name":"staging","url":%q}]}`, down.URL)
		f.closed = fmt.Sprintf(`{"windows":[{"cron":"0 0 1 %d *","duration":"1h"}]}`, time.Now().AddDate(0, 6, 0).Month())
		f.run("git", "init", "-b", "main", f.repo)
		f.must(os.CopyFS(filepath.Join(f.repo, "chart"), os.DirFS("testdata/staged")))
		scenario(f)
	})
}

// folder is a repository, with a GitSync, a folder and an add-on that are all named like the test.
type folder struct {
	*stage
	name, repo string
	// follow and closed are specs that hold every change.
	follow, closed string
}

func passesHeldDependency(f *folder) {
	const user = "dependency-user"
	define := func(base, app string) {
		f.define(f.name, "values: {tag: "+base+"}")
		f.define(user, "values: {tag: "+app+"}\ndependsOn: [{name: dependency}]")
		f.commit(f.repo)
	}
	define("one", "one")
	f.createGitSync(f.name, f.name)
	f.awaitTag(user, "one")

	f.patch(f.gitSync(f.name), f.follow)
	define(crashTag, "fix")
	f.awaitHold(f.name, "staging")
	f.awaitText(user, "proceed without it with `fairlead addon sync dependency-user`")
	f.fairlead("addon", "sync", user)
	f.awaitTag(user, "fix")
	f.wantTag(f.name, "one")

	// A later commit was not made with the dependency's change, and needs no approval.
	f.define(f.name, "values: {tag: waits}\nmanualSync: true")
	f.commit(f.repo)
	f.kubectl("wait", "radd/"+f.name, "--for=jsonpath={.spec.manualSync}=true", "--timeout="+timeout.String())
	f.patch(f.gitSync(f.name), `{"follow":null}`)
	f.awaitText(f.name, "waiting for approval")
	f.define(user, "values: {tag: unrelated}\ndependsOn: [{name: dependency}]")
	f.commit(f.repo)
	f.awaitTag(user, "unrelated")
	f.patch(f.gitSync(f.name), f.follow)

	// Changes that are both approved stay in order when their window opens.
	f.patch(f.gitSync(f.name), f.closed)
	define(crashTag, "next")
	for _, name := range []string{user, f.name} {
		f.awaitAddon(name, "a plan waits", func(s *addons.AddonStatus) bool { return s.Summarize().Pending != "" })
		f.fairlead("addon", "sync", name)
		f.awaitHold(name, "the next window opens")
	}
	f.patch(f.gitSync(f.name), `{"windows":null}`)
	f.awaitText(user, "waits for dependency, which is (Synced but not Healthy|not yet)")
	f.wantTag(user, "unrelated")
	if out, err := f.tryFairlead("addon", "sync", user); err == nil || !strings.Contains(out, "the plan is not applied yet") {
		f.Errorf("the command returned %v, want a failure that says that the plan still waits:\n%s", err, out)
	}
}

func staysRolledBack(f *folder) {
	f.install()
	f.push("{tag: two}")
	f.awaitTag(f.name, "two")
	f.patch(f.gitSync(f.name), f.closed)
	f.push("{tag: two, note: queued}")
	f.awaitHold(f.name, "the next window opens")
	f.rollBack(f.gitSync(f.name))
	f.push("{tag: three}")
	f.awaitTag(f.name, "three")
}

// rollBack returns to the first revision, removes the windows of an object, and checks that the rollback stays.
func (f *folder) rollBack(withWindows client.Object) {
	f.fairlead("addon", "rollback", f.name, "--to-revision", "1", "--yes")
	f.patch(withWindows, `{"windows":null}`)
	f.awaitText(f.name, "staying there until the definition changes or someone syncs")
	f.fairlead("addon", "diff", f.name) // reconciles
	f.awaitText(f.name, "staying there until")
	f.wantTag(f.name, "one")
}

func outlivesGitSync(f *folder) {
	f.holdSecondTag(f.closed)
	f.delete(f.gitSync(f.name))
	f.awaitHold(f.name, "approve with `fairlead addon sync orphan`")

	// The hold needs neither the labels nor the annotation.
	f.run("kubectl", "label", "radd", f.name, addons.LabelGitSync+"-")
	f.run("kubectl", "annotate", "radd", f.name, "rendimiento.ai/gitsync-holds-")
	f.fairlead("addon", "diff", f.name)
	f.createGitSync("orphan-renamed", f.name)
	f.awaitGitSync("orphan-renamed", "lacks the follow or windows")
	f.approveAndHandOver("orphan-renamed")
}

func (f *folder) approveAndHandOver(gitSync string) {
	f.wantTag(f.name, "one")
	f.fairlead("addon", "sync", f.name)
	f.awaitGitSync(gitSync, "Addons match")
	f.awaitTag(f.name, "two")
}

func opensOldWindow(f *folder) {
	f.install()
	f.patch(f.gitSync(f.name), `{"windows":[{"cron":"0 0 1-31 * TUE","duration":"24h"}]}`)
	f.push("{tag: two}\nwindows: [{cron: 0 0 1-31 * MON, duration: 24h}]")
	f.awaitGitSync(f.name, `warning: windows[0]: cron "0 0 1-31 * TUE" has both`)
	if got := f.awaitTag(f.name, "two").Status.Warning; !strings.Contains(got, `"0 0 1-31 * MON" has both`) {
		f.Errorf("warning = %q, want one about the add-on's window", got)
	}
}

func (f *folder) define(name, fields string) {
	f.must(os.MkdirAll(filepath.Join(f.repo, f.name), 0o750))
	text := fmt.Appendf(nil, "name: %s\nnamespace: default\ngit: {path: chart}\n%s\n", name, fields)
	f.must(os.WriteFile(filepath.Join(f.repo, f.name, name+".yaml"), text, 0o600))
}

func (f *folder) push(values string) {
	f.define(f.name, "values: "+values)
	f.commit(f.repo)
}

func (f *folder) install() {
	f.push("{tag: one}")
	f.createGitSync(f.name, f.name)
	f.awaitTag(f.name, "one")
}

func (f *folder) holdSecondTag(gitSyncSpec string) {
	f.install()
	f.patch(f.gitSync(f.name), gitSyncSpec)
	f.push("{tag: two}")
	f.awaitHold(f.name, "")
}

func (f *folder) gitSync(name string) *addons.GitSync {
	return &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: name}}
}

func (f *folder) createGitSync(name, path string) {
	g := f.gitSync(name)
	g.Spec = addons.GitSyncSpec{Repo: f.repo, Path: path, Interval: &metav1.Duration{Duration: time.Second}}
	f.must(f.client.Create(f.Context(), g))
}

func (f *folder) patch(o client.Object, spec string) {
	f.Helper()
	f.must(f.client.Patch(f.Context(), o, client.RawPatch(types.MergePatchType, []byte(`{"spec":`+spec+`}`))))
}

func (f *folder) awaitGitSync(name, text string) {
	f.Helper()
	eventually.Sees(f, "GitSync "+name+" says "+text, timeout, func() (bool, string) {
		g := f.gitSync(name)
		f.must(f.client.Get(f.Context(), client.ObjectKeyFromObject(g), g))
		ready := meta.FindStatusCondition(g.Status.Conditions, addons.ConditionReady)
		return ready != nil && strings.Contains(ready.Message, text), fmt.Sprint(ready)
	})
}

// awaitText waits until the add-on's message matches a regular expression.
func (f *folder) awaitText(name, pattern string) {
	f.Helper()
	f.awaitAddon(name, "says "+pattern, func(s *addons.AddonStatus) bool { return regexp.MustCompile(pattern).MatchString(s.Message) })
}

func (f *folder) wantTag(name, want string) {
	f.Helper()
	if got := f.tag(name); got != want {
		f.Errorf("%s runs %q, want %s", name, got, want)
	}
}
