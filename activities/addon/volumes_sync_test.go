package addon_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/wire"
)

// frozen returns a ConfigMap that only a replacement can change.
func frozen(color string) string { return configMap("frozen", color) + "immutable: true\n" }

// ownedClaims returns the findings of a plan, as "OWNER: CLAIM".
func (w *world) ownedClaims(p wire.AddonPreview) (all []string) {
	w.t.Helper()

	stored, err := w.Store.Plan(w.t.Context(), w.ref.Name, storage.Digest(p.Plan))
	w.must(err)

	for _, item := range stored.Items {
		for _, f := range item.Findings {
			if f.Kind == harmgate.OwnedClaim {
				all = append(all, item.ID.Name+": "+strings.TrimPrefix(f.Place, "PersistentVolumeClaim "+w.ns+"/"))
			}
		}
	}

	return all
}

func TestPlanFindsTheClaimsThatItDeletesThroughTheirOwners(t *testing.T) {
	t.Parallel()

	const pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: pod, namespace: NS}\nspec: {containers: [{name: a, image: example/none}]}"

	stays := configMap("stays", "blue")
	pruned := configMap("pruned", "blue")
	child := configMap("child", "blue")

	w := newWorld(t, addons.AddonSpec{Prune: true, ReplacePolicy: addons.ReplaceOnApproval}, stays, pruned, frozen("blue"), database)
	w.createDefaultAccount()
	w.syncOnce()
	w.createOwned(child, pruned)
	w.createOwned(pod, pruned)

	for name, owners := range map[string][]string{
		"direct": {pruned}, "indirect": {child}, "replaced": {frozen("blue")},
		"shared": {pruned, stays}, "ephemeral": {pod}, "orphaned": {database}, "unowned": nil,
	} {
		w.createOwned(volumeClaim(name), owners...)
	}

	w.source.manifests = []string{stays, frozen("red"), strings.ReplaceAll(database, "app: db", "app: other")}

	want := []string{"frozen: replaced", "pruned: direct", "pruned: indirect"}
	if diff := cmp.Diff(want, w.ownedClaims(w.preview())); diff != "" {
		t.Errorf("findings (-want +got):\n%s", diff)
	}
}

func TestAutomaticRollbackDeletesNoClaim(t *testing.T) {
	t.Parallel()

	w := newWorld(t, addons.AddonSpec{Prune: true, ReplacePolicy: addons.ReplaceOnApproval}, configMap("a", "blue"), frozen("blue"))
	good, _ := w.syncOnce()

	w.must(w.admin.Delete(t.Context(), w.live(frozen("blue"))))
	w.source.manifests = []string{configMap("a", "red"), frozen("red"), database, configMap("new", "red")}
	bad, _ := w.syncOnce()

	w.createOwned(volumeClaim("data-db-0"), database)
	w.createOwned(volumeClaim("other"), frozen("red"))
	w.status(func(s *addons.AddonStatus) {
		s.Releases = []addons.ReleaseRecord{{Number: 1, Hash: good.Hash, Render: good.Render, Outcome: addons.OutcomeSucceeded}}
		s.Rollback = &addons.RollbackStatus{Revision: 1, SourceHash: bad.Hash, Automatic: true}
		s.Sync = &addons.SyncProgress{ID: "2", Lifecycle: wire.LifecycleRollback, RollbackTo: 1}
	})

	p := w.preview()
	w.beginSync(p)

	done, err := w.Apply(t.Context(), wire.AddonApplyInput{Addon: w.ref, Plan: p.Plan, Part: wire.PartAll, Approved: true})
	w.must(err)
	w.endSync(p, done)

	got := []string{w.color("a"), w.color("new"), w.color("frozen"), done.Unrestored}
	if want := []string{"blue", "", "red", "ConfigMap " + w.ns + "/frozen"}; !slices.Equal(got, want) || w.live(database) == nil {
		t.Errorf("colors and unrestored objects = %q, want %q, and the StatefulSet retained", got, want)
	}
}

func TestReinstallTakesBackTheRetainedSecretsAndRunsItsHooks(t *testing.T) {
	t.Parallel()

	const (
		secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: %s, namespace: %s}\ndata: {key: %s }"
		lookup = `{{ dig "data" "key" (randAlphaNum 32 | b64enc) (lookup "v1" "Secret" .Release.Namespace "key") }}`
	)

	for _, adopt := range []bool{false, true} {
		t.Run(fmt.Sprint("adopt is ", adopt), func(t *testing.T) {
			t.Parallel()

			w := newChartWorldWith(t, map[string]string{
				"templates/key.yaml":   fmt.Sprintf(secret, "key", "{{ .Release.Namespace }}", lookup),
				"templates/plain.yaml": fmt.Sprintf(secret, "plain", "{{ .Release.Namespace }}", "YQ=="),
				"templates/claim.yaml": strings.Replace(volumeClaim("data"), "namespace: NS", "annotations: {helm.sh/hook: post-upgrade}", 1),
			})
			first := w.writeInstall(w.preview())

			_, err := w.RunHook(t.Context(), wire.AddonHookInput{Addon: w.ref, Render: first.Render, Event: "post-upgrade", Run: "1/claim", Timeout: time.Minute})
			w.must(err)

			key := w.secretValue(first, "key", "key")
			password := w.password(first)

			w.uninstall()

			want := strings.Replace(retainedClaim, "data-db-0", "data", 1)
			for _, name := range []string{"copy", "key", "login"} {
				want += ", " + strings.Replace(retainedKey, "key", name, 1)
			}

			if got := strings.ReplaceAll(w.remove().Retained, w.ns, "NS"); got != want {
				t.Errorf("retained = %q, want %q", got, want)
			}

			again := &addons.Addon{Spec: w.object().Spec}
			again.Name = w.ref.Name
			again.Spec.Adopt = adopt

			w.release()
			w.must(w.admin.Create(t.Context(), again))
			w.ref.UID = string(again.UID)

			p := w.preview()
			w.wantHooks(p, everyHook)

			if waits := p.Blocked + p.Adopts + p.Risk; waits != "" {
				t.Errorf("the reinstall waits: %s", waits)
			}

			if w.secretValue(p, "key", "key") != key || w.password(p) != password {
				t.Error("the reinstall has new values, want the retained ones")
			}

			w.pin(p)

			_, err = w.RunHook(t.Context(), wire.AddonHookInput{Addon: w.ref, Render: p.Render, Event: "pre-install", Run: "1/again", Timeout: time.Minute})
			w.must(err)
			w.endSync(p, w.apply(p, wire.PartAll))

			for _, text := range []string{keySecret, loginID} {
				if got := w.live(text).GetAnnotations()[addons.AnnotationRetainedBy]; got != "" {
					t.Errorf("annotation = %q, want none on %s", got, text)
				}
			}
		})
	}
}
