package gitsync_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

const confineToTeamA = `{"spec":{"serviceAccountRef":{"namespace":"team-a","name":"deployer"}}}`

var teamA = &addons.ServiceAccountRef{Namespace: "team-a", Name: "deployer"}

func TestConfinedDefinitionsCannotEscapeTheirAccount(t *testing.T) {
	w := newFixture(t, files{
		"addons/plain.yaml":  chart("plain"),
		"addons/same.yaml":   chart("same") + "serviceAccountRef: {namespace: team-a, name: deployer}\n",
		"addons/admin.yaml":  chart("admin") + "serviceAccountRef: {namespace: fairlead-system, name: rendimiento-addons}\n",
		"addons/local.yaml":  "{name: local, namespace: web, git: {repo: /srv/team-b.git, path: web}}",
		"addons/ours.yaml":   chart("ours"),
		"addons/theirs.yaml": chart("theirs"),
		"addons/root.yaml":   chart("root"),
	})
	w.patch(w.object, confineToTeamA)
	teamB := &addons.ServiceAccountRef{Namespace: "team-b", Name: "deployer"}
	for name, ref := range map[string]*addons.ServiceAccountRef{"ours": teamA, "theirs": teamB, "root": nil} {
		w.must(w.client.Create(t.Context(), &addons.Addon{
			ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{addons.LabelGitOps: "true", addons.LabelGitSync: "deleted"}},
			Spec:       addons.AddonSpec{Namespace: "old", ServiceAccountRef: ref, Source: addons.AddonSource{Git: &addons.GitSource{Repo: "a/b", Path: "web"}}},
		}))
	}
	status := w.sync("InvalidDefinitions")
	equal(t, status.Applied, []string{"ours", "plain", "same"})
	for name, want := range map[string]*addons.ServiceAccountRef{"plain": teamA, "same": teamA, "ours": teamA, "theirs": teamB, "root": nil} {
		equal(t, w.addon(name).Spec.ServiceAccountRef, want)
	}
	contains(t, status.ProblemOf("admin"), "imposes team-a/deployer")
	contains(t, status.ProblemOf("local"), "git.repo is a local path")
	contains(t, status.ProblemOf("theirs"), "is not confined to ServiceAccount team-a/deployer")
	contains(t, status.ProblemOf("root"), "is not confined to ServiceAccount team-a/deployer")
}

func TestConfiningAGitSyncDoesNotWaitForGit(t *testing.T) {
	w := newFixture(t, files{"addons/web.yaml": chart("web")})
	w.sync("Synced")
	w.server.Close()
	w.patch(w.object, confineToTeamA)
	w.sync("FetchFailed")
	equal(t, w.addon("web").Spec.ServiceAccountRef, teamA)
}
