package addon_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/wire"
)

const (
	passwordID     = "apiVersion: v1\nkind: Secret\nmetadata: {name: db, namespace: NS}"
	passwordSecret = "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\ndata: {password: %s }"
	randomPassword = "{{ randAlphaNum 16 | b64enc }}"
	livePassword   = `(lookup "v1" "Secret" .Release.Namespace "db")`
	passwordUser   = `
{{- if not .Values.unused }}
apiVersion: apps/v1
kind: Deployment
metadata: {name: db}
spec:
  replicas: 0
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: example/none, envFrom: [{secretRef: {name: db}}]}]}
{{- end }}`
)

// countingRenderer counts the renders of an install.
type countingRenderer struct {
	source.Renderer

	installs int
}

func (r *countingRenderer) Chart(ctx context.Context, archive []byte, req render.Request) (manifest.Set, []render.Answer, render.Digest, error) {
	if !req.Upgrade {
		r.installs++
	}

	return r.Renderer.Chart(ctx, archive, req)
}

// newPasswordWorld installs a chart that renders the Secret db under a condition, and prunes.
func newPasswordWorld(t *testing.T, condition, password, other string) *world {
	t.Helper()

	w := newChartWorldWith(t, map[string]string{
		"templates/login.yaml": "{{ if " + condition + " }}\n" + fmt.Sprintf(passwordSecret, password) + "\n{{ end }}",
		"templates/jobs.yaml":  "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: app}\ndata: {v: {{ quote .Values.v }} }",
		"templates/other.yaml": other,
	})
	w.spec(func(s *addons.AddonSpec) { s.Prune = true })
	w.syncOnce()

	return w
}

// converge is syncOnce for a plan that may have nothing to write.
func (w *world) converge() wire.AddonPreview {
	w.t.Helper()

	p := w.preview()
	done := wire.AddonApplied{Inventory: cmp.Or(p.Inventory, w.object().Status.Sets.Inventory)}

	if p.Plan != "" {
		w.beginSync(p)
		done = w.apply(p, wire.PartAll)
	}

	w.endSync(p, done)

	return p
}

// upgradeTo syncs new values, which must need no approval.
func (w *world) upgradeTo(values string) {
	w.t.Helper()
	w.spec(func(s *addons.AddonSpec) { s.Values = values })

	if p := w.converge(); p.Risk != "" {
		w.t.Errorf("the values %q need approval: %s", values, p.Risk)
	}
}

// livePassword returns the password in the Secret db, or "" if that does not exist.
func (w *world) livePassword() string {
	w.t.Helper()

	if live := w.live(passwordID); live != nil {
		return fmt.Sprint(live.Object["data"])
	}

	return ""
}

// wantIdle checks that the add-on has nothing to do, and that its warning has the given text.
func (w *world) wantIdle(warning string) {
	w.t.Helper()

	p := w.preview()
	if p.Writes != 0 || p.Retired || p.Inventory != "" {
		w.t.Errorf("plan = %q, retired = %t, inventory = %s; want no change", p.Summary, p.Retired, p.Inventory)
	}

	if !strings.Contains(p.Warning, strings.ReplaceAll(warning, "NS", w.ns)) {
		w.t.Errorf("warning = %q, want %q", p.Warning, warning)
	}
}

func TestExistingSecretRetainsThePasswordThroughARevert(t *testing.T) {
	t.Parallel()

	for name, password := range map[string]string{
		"without lookup": randomPassword,
		"with lookup":    `{{ dig "data" "password" (randAlphaNum 16 | b64enc) ` + livePassword + ` }}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			const token = "\n---\n{{ if .Values.token }}\napiVersion: v1\nkind: Secret\nmetadata: {name: token}\ndata: {token: {{ randAlpha 30 | b64enc }} }\n{{ end }}"

			w := newPasswordWorld(t, "not .Values.existingSecret", password, passwordUser+token)
			want := w.livePassword()

			// The new token does not take the place of a password that is still in use.
			w.upgradeTo("{existingSecret: db, token: true}")
			w.wantIdle("Secret NS/db is no longer rendered, but is retained because Deployment.apps NS/db requires it; to delete it, run `kubectl -n NS delete secret db`")

			for _, values := range []string{"{existingSecret: db, token: true, v: b}", "{token: true}"} {
				w.upgradeTo(values)

				if got := w.livePassword(); got != want {
					t.Errorf("password with the values %s = %q, want %q", values, got, want)
				}
			}
		})
	}
}

func TestARetainedSecretIsPrunedOnceNothingNeedsIt(t *testing.T) {
	t.Parallel()

	for _, hasClaim := range []bool{false, true} {
		t.Run(fmt.Sprint("a claim remains is ", hasClaim), func(t *testing.T) {
			t.Parallel()

			other := passwordUser
			if hasClaim {
				other += "\n---\n" + strings.Replace(volumeClaim("data"), ", namespace: NS", "", 1)
			}

			w := newPasswordWorld(t, "not .Values.existingSecret", randomPassword, other)
			w.upgradeTo("existingSecret: db")
			w.upgradeTo("{existingSecret: db, v: b}")
			w.spec(func(s *addons.AddonSpec) { s.Values = "{existingSecret: db, unused: true}" })

			p, _ := w.syncOnce()
			if waits := strings.Contains(p.Risk, ".data.password is lost"); waits != hasClaim || w.livePassword() != "" {
				t.Errorf("risk = %q and password = %q, want a prune, with an approval = %t", p.Risk, w.livePassword(), hasClaim)
			}
		})
	}
}

func TestASecretThatOnlyAnInstallGeneratesIsRetained(t *testing.T) {
	t.Parallel()

	for name, condition := range map[string]string{"lookup": "(not " + livePassword + ")", "IsInstall": ".Release.IsInstall"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			w := newPasswordWorld(t, "and (not .Values.disabled) "+condition, randomPassword, "")
			want := w.livePassword()

			sources := w.Previewer.Sources.(*source.Sources)
			renderer := &countingRenderer{Renderer: sources.Renderer}
			sources.Renderer = renderer

			for _, values := range []string{"v: b", "v: c"} {
				w.upgradeTo(values)
				w.wantIdle("Secret NS/db is no longer rendered, but is retained because the chart may generate it only at a first install")
			}

			if got := w.livePassword(); got != want || renderer.installs != 2 {
				t.Errorf("password = %q after %d trial renders, want %q after 2", got, renderer.installs, want)
			}

			// The revert of a waiting prune leaves nothing to approve.
			w.spec(func(s *addons.AddonSpec) { s.Values = "{v: c, disabled: true}" })

			waiting := w.preview()
			w.status(func(s *addons.AddonStatus) {
				s.Plan = &addons.Plan{Hash: waiting.PlanHash}
				s.Sets.Plan = waiting.Plan
			})
			w.spec(func(s *addons.AddonSpec) { s.Values = "v: c" })
			w.wantIdle("Secret NS/db is no longer rendered")

			w.upgradeTo("disabled: true")

			if got := w.livePassword(); got != "" {
				t.Errorf("password = %q, want the Secret pruned", got)
			}
		})
	}
}

func TestASecretWithoutGeneratedValuesIsPrunedAfterItsInstall(t *testing.T) {
	t.Parallel()

	w := newPasswordWorld(t, ".Release.IsInstall", "YQ==", "")
	w.upgradeTo("v: b")

	if got := w.livePassword(); got != "" {
		t.Errorf("password = %q, want the Secret pruned", got)
	}
}

func TestAWaitingPlanOfRelease013StillWaitsAndRetainsTheSecret(t *testing.T) {
	t.Parallel()

	w := newWorld(t, addons.AddonSpec{Prune: true}, configMap("old", "red"), cronJobWithSettings("old"))
	w.syncOnce()
	w.source.manifests = []string{cronJobWithSettings("old")}

	current := w.preview()
	next, err := w.Store.Render(t.Context(), w.ref.Name, storage.Digest(current.Render))
	w.must(err)

	inventory, err := w.Store.SetsOf(w.object()).Inventory(t.Context())
	w.must(err)

	// That release made the same request, without Needed.
	request := w.Previewer.Request(w.object(), next, inventory, nil)
	request.Needed = nil

	former, err := w.Previewer.Planner().Plan(t.Context(), request)
	w.must(err)

	stored, err := w.Store.PutPlan(t.Context(), w.ref.Name, storage.Plan{Plan: *former, Render: storage.Digest(current.Render)})
	w.must(err)
	w.status(func(s *addons.AddonStatus) {
		s.Plan = &addons.Plan{Hash: former.Hash}
		s.Sets.Plan = string(stored)
	})

	if p, _ := w.syncOnce(); p.PlanHash != former.Hash || p.Counts.Prune != 1 || current.Counts.Prune != 0 {
		t.Errorf("plan = %s with %+v, want %s with its prune; a new plan has %+v", p.PlanHash, p.Counts, former.Hash, current.Counts)
	}

	w.converge()
	w.wantIdle("ConfigMap NS/old is no longer rendered, but is retained")

	if got := w.color("old"); got != "red" {
		t.Errorf("color = %q, want the ConfigMap retained", got)
	}
}

func TestTheClaimsOfAPrunedStatefulSetStayInTheInventory(t *testing.T) {
	t.Parallel()

	for name, prune := range map[string]func(*world){
		"a sync": func(w *world) { w.syncOnce() },
		"a sync whose result is discarded": func(w *world) {
			p := w.preview()
			w.beginSync(p)
			w.apply(p, wire.PartAll)

			resumed := w.preview()
			w.endSync(resumed, wire.AddonApplied{Inventory: resumed.Inventory})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			w := newWorld(t, addons.AddonSpec{Prune: true}, keySecret, database)
			w.syncOnce()

			for _, claim := range []string{"data-db-0", "data-db-1", "data-other-0"} {
				w.create(volumeClaim(claim))
			}

			w.source.manifests = []string{keySecret}
			prune(w)
			w.wantIdle("")

			deleted := volumeClaim("data-db-1")
			w.patch(deleted, `{"metadata":{"finalizers":null}}`)
			w.must(w.admin.Delete(t.Context(), w.live(deleted)))
			w.converge()

			inventory, err := w.Store.SetsOf(w.object()).Inventory(t.Context())
			w.must(err)

			if slices.ContainsFunc(inventory, func(o plan.Owned) bool { return o.ID.Name == "data-db-1" }) {
				t.Errorf("inventory = %v, want it without the deleted claim", inventory)
			}

			w.editRender(func(r *storage.Render) {
				r.Set = manifest.SecretData(r.Set)
				markKeyGenerated(r)
			})
			w.source.manifests = []string{configMap("other", "red")}

			if risk := w.preview().Risk; !strings.Contains(risk, "a remaining claim may need it") {
				t.Errorf("risk = %q, want an approval for the prune of the key", risk)
			}

			w.wantRetained(retainedClaim + ", " + retainedKey)
		})
	}
}
