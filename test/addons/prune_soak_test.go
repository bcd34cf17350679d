//go:build soak

package addons_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

func TestSoakNothingIsLostInAMoveOrADeletion(t *testing.T) {
	parallelUnlessLong(t)

	e := ownEnv(t)
	e.start(localtest.Fairlead(t))
	t.Run("typo", func(t *testing.T) { retainsAnObjectThatMovesToATypo(e.subtest(t, "web")) })
	t.Run("rotation", func(t *testing.T) { restoresAPasswordRotatedBeforeADeletion(e.subtest(t, "rotation")) })
}

func retainsAnObjectThatMovesToATypo(e env) {
	definition := func(name string) string {
		return fmt.Sprintf("name: %s\nnamespace: web\nprune: true\ngit: {path: apps/%[1]s}\n", name)
	}
	object := func(name string) string { return "{apiVersion: v1, kind: Secret, metadata: {name: " + name + "}}\n" }
	uid := func(name string) types.UID {
		var s corev1.Secret
		e.must(client.IgnoreNotFound(e.client.Get(e.Context(), client.ObjectKey{Namespace: "web", Name: name}, &s)))
		return s.UID
	}
	await := func(what string, ok func(addons.AddonStatus) bool) {
		eventually.Sees(e, what, time.Minute, func() (bool, string) {
			s := e.await("the status is read", func(addons.AddonStatus) bool { return true })
			return ok(s), fmt.Sprintf("%s: %s; warning: %s; %v", s.Phase, s.Message, s.Warning, s.History)
		})
	}
	repo := testutil.NewGitRepo(e.T, map[string]string{
		"addons/web.yaml": definition("web"), "apps/web/web.yaml": object("web"), "apps/web/db.yaml": object("db"), "apps/web/old.yaml": object("old"),
	})
	source := &addons.GitSync{
		ObjectMeta: metav1.ObjectMeta{Name: "main"}, Spec: addons.GitSyncSpec{Repo: repo.Serve().URL, Interval: &metav1.Duration{Duration: time.Second}},
	}
	e.must(e.client.Create(e.Context(), source))
	// Without their git server, these add-ons would break, and postpone the prunes of later tests.
	defer func() {
		e.must(e.client.Delete(e.Context(), source))
		e.must(e.client.DeleteAllOf(e.Context(), &addons.Addon{}, client.MatchingLabels{addons.LabelGitSync: source.Name}))
	}()
	eventually.Within(e, "the Secrets exist", timeout, func() bool { return uid("db") != "" && uid("old") != "" })
	before := uid("db")

	// An add-on that broke in an earlier commit postpones nothing.
	repo.Push("Add a broken add-on", map[string]string{"addons/broken.yaml": definition("broken")})
	eventually.Within(e, "it is in error", timeout, func() bool {
		var a addons.Addon
		return e.client.Get(e.Context(), client.ObjectKey{Name: "broken"}, &a) == nil && a.Status.Phase == addons.PhaseError
	})
	repo.Push("Drop a Secret", map[string]string{"apps/web/old.yaml": ""})
	await("it is pruned", func(addons.AddonStatus) bool { return uid("old") == "" })

	repo.Push("Move with a typo", map[string]string{
		"apps/web/db.yaml": "", "apps/db/db.yaml": object("db"), "addons/db.yaml": definition("db") + "manualsync: true\n", "addons/broken.yaml": "",
	})
	await("the prune waits", func(s addons.AddonStatus) bool {
		return s.Phase == addons.PhaseSynced && strings.Contains(s.Warning, "Secret web/db is not deleted yet: it may be moving to addons/db.yaml")
	})
	repo.Push("Fix the typo", map[string]string{"addons/db.yaml": definition("db")})
	await("the Secret is handed over", func(s addons.AddonStatus) bool {
		var db corev1.Secret
		e.must(e.client.Get(e.Context(), client.ObjectKey{Namespace: "web", Name: "db"}, &db))
		return s.Warning == "" && db.Labels[addons.LabelAddon] == "db"
	})
	if after := uid("db"); after != before {
		e.Errorf("the Secret's UID is %q, want %q", after, before)
	}
}

func restoresAPasswordRotatedBeforeADeletion(e env) {
	repo := testutil.NewGitRepo(e.T, map[string]string{
		"Chart.yaml": "{apiVersion: v2, name: db, version: 1.0.0}",
		"templates/a.yaml": `{{ $p := dig "data" "p" (randAlpha 9 | b64enc) (lookup "v1" "Secret" .Release.Namespace "db") }}` +
			"\n{apiVersion: v1, kind: Secret, metadata: {name: db}, data: {p: {{ $p }} }}",
	})
	e.install(addons.AddonSpec{Source: addons.AddonSource{Git: &addons.GitSource{Repo: repo.Serve().URL, Path: "."}}})
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: e.name, Name: "db"}}
	deleteAndAwait := func() {
		e.must(e.client.Delete(e.Context(), secret))
		eventually.Within(e, "the Secret is restored", timeout, func() bool { return e.client.Get(e.Context(), client.ObjectKeyFromObject(secret), secret) == nil })
	}
	deleteAndAwait() // the watch of Secrets is now running
	for _, password := range []string{"first-rotation", "second-rotation"} {
		e.must(e.client.Patch(e.Context(), secret, mergePatch(`{"stringData":{"p":%q}}`, password)))
		deleteAndAwait()
		if got := string(secret.Data["p"]); got != password {
			e.Errorf("the restored password is %q, want %q", got, password)
		}
	}
}
