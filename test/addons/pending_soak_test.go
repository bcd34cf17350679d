//go:build soak

package addons_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// TestSoakPendingIsNotRunning checks what may and may not happen while a change waits. No sweep runs.
func TestSoakPendingIsNotRunning(t *testing.T) {
	parallelUnlessLong(t)

	runInFolders(t, newStage(t, localtest.Fairlead(t), "24h"), map[string]func(*folder){
		"dependency": passesHeldDependency, "queued": staysRolledBack, "orphan": outlivesGitSync, "old-window": opensOldWindow,
	})
}

func TestSoakPendingVariants(t *testing.T) {
	parallelUnlessLong(t)

	s := newStage(t, localtest.Fairlead(t), "10s")
	s.restoresFreeze()
	runInFolders(t, s, map[string]func(*folder){
		"queued-chart": staysRolledBackFromChart, "moved": outlivesMove, "uninstall": uninstallOutlivesGitSync,
		"dropped": retainsDroppedDependency, "namespace": healsLostNamespace,
	})
}

// Two commits soak at the time of a rollback. The GitSync would move to the earlier one when its soak ends.
func TestSoakRollbackOutlastsSoakingCommits(t *testing.T) {
	parallelUnlessLong(t)

	const soak = 10 * time.Second
	p := newPipeline(t, soak, time.Second, "24h")
	for _, cluster := range []string{"staging", "production"} {
		p.write(cluster+"/shop.yaml", "name: shop\nnamespace: default\ngit: {path: chart}\nvaluesFiles: [values/shop.yaml]\n")
	}
	push := func(tag string) {
		p.setTag("shop", tag)
		p.commit()
		p.staging.awaitTag("shop", tag)
	}
	for _, tag := range []string{"one", "two"} {
		push(tag)
		p.production.awaitTag("shop", tag)
	}
	p.production.patchGitSync(`{"windows":[{"cron":"0 0 1 %d *","duration":"1h"}]}`, time.Now().AddDate(0, 6, 0).Month())
	push("three")
	p.production.awaitHold("shop", "the next window opens")
	push("four")
	p.production.awaitHold("shop", "is the newest that has soaked")

	p.production.fairlead("addon", "rollback", "shop", "--to-revision", "1", "--yes")
	p.production.patchGitSync(`{"windows":null}`)
	p.production.awaitAddon("shop", "the newest commit has soaked, and needs approval", func(s *addons.AddonStatus) bool {
		return s.Phase == addons.PhaseOutOfSync && strings.Contains(s.Message, "staying there") && s.DefinitionHash != "next"
	})
	push("five")
	p.production.awaitTag("shop", "five")
	var ran []string
	for _, run := range p.production.history("shop") {
		ran = append(ran, run.tag)
	}
	if got := strings.Join(ran, " "); !strings.HasPrefix("one two one five", got) {
		t.Errorf("production ran %s, want one two one five", got)
	}
}

func (s *stage) restoresFreeze() {
	file := filepath.Join(s.home, "fairlead.backup")
	s.fairlead("freeze", "--reason", "incident")
	s.fairlead("backup", file, "--kubeconfig", s.kubeconfig)
	s.fairlead("unfreeze")
	if out := s.fairlead("restore", file, "--yes", "--kubeconfig", s.kubeconfig); !strings.Contains(out, "stay frozen") {
		s.Errorf("the restore does not warn of the freeze:\n%s", out)
	}
	s.run("kubectl", "-n", "fairlead-system", "get", "configmap", "fairlead-freeze")
	s.fairlead("unfreeze")
}

func staysRolledBackFromChart(f *folder) {
	a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: f.name}}
	a.Spec, _ = f.serve("testdata/staged")
	a.Spec.Namespace = "default"
	a.Spec.Values = "tag: one"
	f.must(f.client.Create(f.Context(), a))
	f.awaitTag(f.name, "one")
	f.patch(a, `{"values":"tag: two"}`)
	f.awaitTag(f.name, "two")
	f.patch(a, f.closed)
	f.patch(a, `{"values":"{tag: two, note: queued}"}`)
	f.awaitHold(f.name, "the next window opens")
	f.rollBack(a)
	f.patch(a, `{"values":"tag: three"}`)
	f.awaitTag(f.name, "three")
}

func outlivesMove(f *folder) {
	f.holdSecondTag(f.follow)
	f.createGitSync("moved-here", "other")
	f.must(os.Mkdir(filepath.Join(f.repo, "other"), 0o750))
	f.run("git", "-C", f.repo, "mv", "moved/moved.yaml", "other")
	f.must(os.WriteFile(filepath.Join(f.repo, "moved/README"), nil, 0o600))
	f.commit(f.repo)
	f.awaitGitSync(f.name, "GitSync moved-here lacks the follow or windows")
	f.approveAndHandOver("moved-here")
}

func uninstallOutlivesGitSync(f *folder) {
	f.install()
	f.patch(f.gitSync(f.name), f.closed)
	f.pushUninstall()
	f.awaitHold(f.name, "the next window opens")
	f.delete(f.gitSync(f.name))
	f.awaitHold(f.name, "kubectl label radd uninstall rendimiento.ai/gitsync-")
	f.wantTag(f.name, "one")
	f.run("kubectl", "label", "radd", f.name, addons.LabelGitSync+"-")
	eventually.Within(f, "the Deployment is deleted", timeout, func() bool { return f.tag(f.name) == "" })
}

// One commit uninstalls a dependency, and upgrades its user to a release that does not need it.
func retainsDroppedDependency(f *folder) {
	const user = "dropped-user"
	f.define(user, "values: {tag: one}\ndependsOn: [{name: dropped}]")
	f.install()
	f.awaitTag(user, "one")
	f.patch(f.gitSync(f.name), f.follow)
	f.define(user, "values: {tag: two}")
	f.pushUninstall()

	// Skipping the uninstall's own soak must not take the dependency from the running release.
	f.awaitGitSync(f.name, "the uninstall of dropped waits")
	f.fairlead("addon", "uninstall", f.name, "--yes")
	f.awaitText(f.name, "waits for the change of dropped-user")
	f.awaitHold(user, "staging")
	f.wantTag(f.name, "one")
	f.fairlead("addon", "sync", user)
	eventually.Within(f, "the Deployment is deleted", timeout, func() bool { return f.tag(f.name) == "" })
	f.wantTag(user, "two")
}

func healsLostNamespace(f *folder) {
	a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: f.name}}
	a.Spec = addons.AddonSpec{Namespace: "lost", CreateNamespace: true, Values: "tag: one"}
	a.Spec.Source.Git = &addons.GitSource{Repo: f.repo, Path: "chart"}
	f.commit(f.repo)
	f.must(f.client.Create(f.Context(), a))
	f.awaitAddon(f.name, "Synced", func(s *addons.AddonStatus) bool { return s.Phase == addons.PhaseSynced })
	f.patch(a, f.closed)
	f.patch(a, `{"values":"tag: two"}`)
	f.awaitHold(f.name, "the next window opens")

	// The cluster has no namespace controller.
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "lost"}}
	f.run("kubectl", "annotate", "radd", f.name, addons.AnnotationPaused+"=true")
	f.awaitText(f.name, "suspended")
	f.run("kubectl", "delete", "deployment", "-n", "lost", f.name)
	f.must(f.client.Delete(f.Context(), namespace))
	f.must(f.client.SubResource("finalize").Update(f.Context(), namespace))
	f.run("kubectl", "annotate", "radd", f.name, addons.AnnotationPaused+"-")
	f.awaitHold(f.name, "the next window opens")
	eventually.Within(f, "the running release is restored", timeout, func() bool {
		out, _ := f.command(localtest.Program(f, "kubectl"), "get", "deployment", "-n", "lost", "-o", "wide").Output()
		return strings.Contains(string(out), "app:one")
	})
}

func (f *folder) pushUninstall() {
	f.must(os.Remove(filepath.Join(f.repo, f.name, f.name+".yaml")))
	f.must(os.WriteFile(filepath.Join(f.repo, f.name, "README"), nil, 0o600))
	f.run("git", "-C", f.repo, "add", "-A")
	f.run("git", "-C", f.repo, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-m", "test\n\nFairlead-Uninstall: "+f.name)
}
