package addon_test

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/charts"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/addons/source"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/temporal/wire"
)

// loginTemplate shares a random password between a hook and an ordinary object.
const loginTemplate = `
{{- $password := .Values.password | default (randAlphaNum (.Values.length | default 20 | int)) }}
{{- $_ := set .Release "password" $password }}
apiVersion: v1
kind: Secret
metadata:
  name: login
  labels: {team: {{ .Values.team | default "a" }} }
  annotations: {helm.sh/hook: pre-install, helm.sh/hook-weight: "-2", made: {{ now | quote }} }
stringData: {password: {{ $password | quote }}, url: "db://app:{{ $password }}@{{ .Values.host | default "db" }}"}
---
apiVersion: v1
kind: Secret
metadata: {name: copy}
stringData: {password: {{ $password | quote }} }
`

// clientTemplate shares the password with another template, and hashTemplate shares nothing.
const (
	clientTemplate = `
apiVersion: v1
kind: Secret
metadata: {name: client}
stringData: {url: "db://app:{{ .Release.password }}@db"}
`
	hashTemplate = `
apiVersion: v1
kind: Secret
metadata: {name: hash}
stringData: {hash: {{ bcrypt (.Values.seed | default "a") | quote }} }
`
)

const jobsTemplate = `
apiVersion: v1
kind: ServiceAccount
metadata: {name: account, annotations: {helm.sh/hook: pre-install, helm.sh/hook-weight: "-1", helm.sh/hook-delete-policy: hook-succeeded}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate-{{ randAlpha 8 | lower }}, annotations: {helm.sh/hook: pre-install}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: {{ .Values.migrate | default "a" }}, envFrom: [{secretRef: {name: login}}] }]}}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: seed, annotations: {helm.sh/hook: post-install}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: {{ .Values.seed | default "a" }} }]}}}
`

const (
	everyHook = "login account migrate seed"
	loginID   = "apiVersion: v1\nkind: Secret\nmetadata: {name: login, namespace: NS}"
)

func TestFixOfAnInstallRunsOnlyTheHooksThatItChanges(t *testing.T) {
	t.Parallel()

	for values, want := range map[string]struct {
		hooks       string
		newPassword bool
	}{
		"seed: b":                        {hooks: "seed"},
		"migrate: b":                     {hooks: "account migrate seed"},
		"team: b":                        {hooks: "login seed"},
		"password: chosenByTheUser12345": {hooks: everyHook, newPassword: true},
		"length: 30":                     {hooks: everyHook, newPassword: true},
		"host: dc":                       {hooks: everyHook},
	} {
		t.Run(values, func(t *testing.T) {
			t.Parallel()

			w := newChartWorld(t)
			first := w.writeInstall(w.preview())

			fix := w.fix(values, want.hooks)
			if changed := w.password(fix) != w.password(first); changed != want.newPassword {
				t.Errorf("the password has changed = %t, want %t", changed, want.newPassword)
			}
		})
	}
}

func TestFixOfAnInstallPreservesAValueInEachTemplateThatSharesIt(t *testing.T) {
	t.Parallel()

	for values, hooks := range map[string]string{"seed: b": "seed", "{seed: b, host: dc}": everyHook} {
		t.Run(values, func(t *testing.T) {
			t.Parallel()

			// Helm renders the templates in reverse alphabetical order.
			w := newChartWorldWith(t, map[string]string{"templates/client.yaml": clientTemplate, "templates/hash.yaml": hashTemplate})
			first := w.writeInstall(w.preview())
			fix := w.fix(values, hooks)

			if got, want := w.secretValue(fix, "client", "url"), "db://app:"+w.secretValue(fix, "copy", "password")+"@db"; got != want {
				t.Errorf("url = %q, want %q", got, want)
			}

			if hash := w.secretValue(fix, "hash", "hash"); hash == w.secretValue(first, "hash", "hash") {
				t.Errorf("hash = %q, want one of the new value", hash)
			}
		})
	}
}

func TestFixOfAnInstallPreservesAPasswordWithoutAHook(t *testing.T) {
	t.Parallel()

	w := newChartWorldWith(t, map[string]string{
		"templates/other.yaml": "apiVersion: v1\nkind: Secret\nmetadata: {name: other}\nstringData: {password: {{ randAlphaNum 20 | quote }} }",
	})
	first := w.writeInstall(w.preview())

	if got, want := w.secretValue(w.fix("seed: b", "seed"), "other", "password"), w.secretValue(first, "other", "password"); got != want {
		t.Errorf("password = %q, want the install's, %q", got, want)
	}
}

func TestFixOfAnInstallInAnEmptiedNamespaceRunsEveryHook(t *testing.T) {
	t.Parallel()

	w := newChartWorld(t)
	w.writeInstall(w.preview())
	w.must(w.admin.DeleteAllOf(t.Context(), &corev1.Secret{}, client.InNamespace(w.ns), client.MatchingFields{"metadata.name": "copy"}))

	w.pin(w.fix("seed: b", everyHook))
	w.fix("seed: b", everyHook)
}

func TestSkippedHooksSurviveAChainOfFixes(t *testing.T) {
	t.Parallel()

	w := newChartWorld(t)
	first := w.writeInstall(w.preview())

	// None of these fixes gets as far as a hook.
	w.pin(w.fix("seed: b", "seed"))
	w.pin(w.fix("migrate: b", "account migrate seed"))
	w.pin(w.fix("", "seed"))
	w.spec(func(s *addons.AddonSpec) { s.CRDs = addons.CRDsSkip })

	last := w.fix("", "seed")
	w.pin(last)

	pinned, err := w.Preview(t.Context(), wire.AddonPreviewInput{Addon: w.ref, Generation: w.object().Generation, Pinned: true})
	w.must(err)
	w.wantHooks(pinned, "seed")

	// A recreated Addon has no pin.
	w.status(func(s *addons.AddonStatus) {
		s.Sync = &addons.SyncProgress{ID: "1", Lifecycle: last.Lifecycle, Hash: last.Hash}
	})

	if again := w.fix("", "seed"); again.Render != last.Render || w.password(last) != w.password(first) {
		t.Errorf("render = %s, want %s with the first password", again.Render, last.Render)
	}

	w.must(w.admin.Delete(t.Context(), w.live(loginID)))
	w.fix("", "login seed")
}

func TestRevertRestoresAHookThatAFixHasReplaced(t *testing.T) {
	t.Parallel()

	w := newChartWorld(t)
	w.writeInstall(w.preview())
	w.writeInstall(w.fix("team: b", "login seed"))
	w.fix("", "login seed")
}

func TestFixBeforeTheFirstWriteRunsEveryHook(t *testing.T) {
	t.Parallel()

	w := newChartWorld(t)
	first := w.preview()
	w.pin(first)

	// The fix waits for approval, and meanwhile the install writes.
	fix := w.fix("seed: b", everyHook)
	w.writeInstall(first)
	w.status(func(s *addons.AddonStatus) { s.Sets.Plan = fix.Plan })

	if later := w.preview(); !later.Hooks[0].Done || w.password(later) != w.password(first) {
		t.Errorf("hooks = %+v, want the first password to remain", later.Hooks)
	}
}

func TestInstallAfterALostNamespaceRunsEveryHook(t *testing.T) {
	t.Parallel()

	w := newChartWorld(t)
	w.writeInstall(w.preview())

	fix := w.fix("seed: b", "seed")
	w.pin(fix)
	w.endSync(fix, w.apply(fix, wire.PartAll))

	// The namespace is newer than the last sync, and empty.
	w.status(func(s *addons.AddonStatus) { s.LastSynced = &metav1.Time{Time: time.Unix(1, 0)} })
	w.must(w.admin.DeleteAllOf(t.Context(), &corev1.Secret{}, client.InNamespace(w.ns), client.MatchingFields{"metadata.name": "copy"}))

	w.pin(w.fix("seed: b", everyHook))
	w.fix("seed: b", everyHook)
}

func TestFixOfARenamedReleaseIsStillAnInstall(t *testing.T) {
	t.Parallel()

	w := newChartWorld(t)
	w.syncOnce()
	w.spec(func(s *addons.AddonSpec) { s.ReleaseName = "renamed" })

	renamed := w.writeInstall(w.fix("", everyHook))
	if fix := w.fix("seed: b", "seed"); w.password(fix) != w.password(renamed) {
		t.Error("the fix has a new password, want that of the install")
	}
}

// newChartWorld returns a world whose source is a real chart.
func newChartWorld(t *testing.T) *world {
	t.Helper()

	return newChartWorldWith(t, nil)
}

func newChartWorldWith(t *testing.T, templates map[string]string) *world {
	t.Helper()

	chart := map[string]string{
		"Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n", "templates/login.yaml": loginTemplate, "templates/jobs.yaml": jobsTemplate,
	}
	maps.Copy(chart, templates)

	packed := rendertest.Pack(t, "shop", chart)
	files := map[string][]byte{
		"/shop.tgz":   packed,
		"/index.yaml": fmt.Appendf(nil, "apiVersion: v1\nentries:\n  shop:\n  - {name: shop, version: 1.0.0, digest: %x, urls: [shop.tgz]}\n", sha256.Sum256(packed)),
	}

	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = w.Write(files[r.URL.Path]) }))
	t.Cleanup(site.Close)

	w := newWorld(t, addons.AddonSpec{})
	w.Previewer.Sources = &source.Sources{
		Charts: &charts.Fetcher{Dir: t.TempDir(), Transport: site.Client().Transport.(*http.Transport)}, Renderer: rendertest.InProcess{},
		Cluster: w.Previewer.Cluster, Client: w.admin, Namespace: w.ns, Hash: w.Store.Hash,
	}
	w.spec(func(s *addons.AddonSpec) {
		s.Source = addons.AddonSource{Helm: &addons.HelmSource{Repo: site.URL, Chart: "shop", Version: "1.0.0"}}
	})

	return w
}

// pin writes the status with which the workflow begins a sync of p.
func (w *world) pin(p wire.AddonPreview) {
	w.t.Helper()
	w.beginSync(p)
	w.status(func(s *addons.AddonStatus) { s.Sync.Render = p.Render })
}

// writeInstall leaves the install p waiting for its post-install hook. Of its hooks, it runs only the Secret.
func (w *world) writeInstall(p wire.AddonPreview) wire.AddonPreview {
	w.t.Helper()
	w.pin(p)

	_, err := w.RunHook(w.t.Context(), wire.AddonHookInput{Addon: w.ref, Render: p.Render, Event: "pre-install", Run: "1/" + p.Hash, Timeout: time.Minute})
	w.must(err)

	done := w.apply(p, wire.PartAll)
	w.status(func(s *addons.AddonStatus) {
		s.Sets.Render = p.Render
		s.Sets.Inventory = done.Inventory
		s.Sync.Pre = 3
		s.Sync.Writing = true
		s.Sync.Applied = true
	})

	return p
}

// fix sets the values, and checks that the result is an install that runs the given hooks.
func (w *world) fix(values, hooks string) wire.AddonPreview {
	w.t.Helper()
	w.spec(func(s *addons.AddonSpec) { s.Values = values })

	p := w.preview()
	w.wantHooks(p, hooks)

	return p
}

func (w *world) wantHooks(p wire.AddonPreview, want string) {
	w.t.Helper()

	var runs []string

	for _, h := range p.Hooks {
		if name, _, _ := strings.Cut(h.Name, "-"); !h.Done {
			runs = append(runs, name)
		}
	}

	if got := strings.Join(runs, " "); p.Lifecycle != wire.LifecycleInstall || got != want || len(p.Hooks) != len(strings.Fields(everyHook)) {
		w.t.Fatalf("%s runs %q of %d hooks, want an install that runs %q", p.Lifecycle, got, len(p.Hooks), want)
	}

	plan, err := w.Store.Plan(w.t.Context(), w.ref.Name, storage.Digest(p.Plan))
	if err != nil || len(plan.Hooks) != len(runs) {
		w.t.Errorf("the plan lists %+v (%v), want only %q", plan.Hooks, err, want)
	}
}

// password returns the password in the render of p, on which the hook and the ordinary Secret must agree.
func (w *world) password(p wire.AddonPreview) string {
	w.t.Helper()

	hook := w.secretValue(p, "login", "password")
	if other := w.secretValue(p, "copy", "password"); hook == "" || hook != other {
		w.t.Errorf("the hook has password %q, and the Secret %q", hook, other)
	}

	return hook
}

// secretValue returns a value of a Secret in the render of p. The Secret may be a hook.
func (w *world) secretValue(p wire.AddonPreview, name, key string) string {
	w.t.Helper()

	r, err := w.Store.Render(w.t.Context(), w.ref.Name, storage.Digest(p.Render))
	w.must(err)

	objects := r.Set.Objects
	for _, h := range r.Set.Hooks {
		objects = append(objects, h.Object)
	}

	secret := objects[slices.IndexFunc(objects, func(o manifest.Object) bool { return o.GetName() == name })]
	encoded, _, _ := unstructured.NestedString(secret.Object, "data", key)

	value, err := base64.StdEncoding.DecodeString(encoded)
	w.must(err)

	return string(value)
}
