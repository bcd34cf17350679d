package server_test

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/api/server"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/temporal/wire"
)

// liveWorld is a world backed by a real Kubernetes API server, for tests that depend on its validation and
// storage.
type liveWorld struct {
	*world
	sets *sets
}

func newLiveWorld(t *testing.T) liveWorld {
	t.Helper()
	w, s := withAddons(t)
	w.cluster = localtest.Client(t, localtest.ControlPlane(t))
	w.options.Addons = &server.Addons{Cache: w.cluster, Objects: w.cluster, Sets: s}
	w.build()
	return liveWorld{w, s}
}

// create creates an Addon with its status, and deletes it when the test ends.
func (l liveWorld) create(t *testing.T, a *addons.Addon) *addons.Addon {
	t.Helper()
	status := a.Status
	a.UID, a.Generation = "", 0
	if err := l.cluster.Create(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx := context.Background()
		gone := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: a.Name}}
		if err := l.cluster.Delete(ctx, gone); client.IgnoreNotFound(err) != nil {
			t.Error(err)
		}
		if err := l.cluster.Patch(ctx, gone, client.RawPatch("application/merge-patch+json", []byte(`{"metadata":{"finalizers":null}}`))); client.IgnoreNotFound(err) != nil {
			t.Error(err)
		}
	})
	a.Status = status
	if err := l.cluster.Status().Update(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	return a
}

func (l liveWorld) read(t *testing.T, name string) *addons.Addon {
	t.Helper()
	var a addons.Addon
	if err := l.cluster.Get(t.Context(), client.ObjectKey{Name: name}, &a); err != nil {
		t.Fatal(err)
	}
	return &a
}

func withFinalizer(a *addons.Addon) { a.Finalizers = []string{addons.Finalizer} }

func TestSync(t *testing.T) {
	l := newLiveWorld(t)
	send := func(name, body string) reply { return l.do(http.MethodPost, "/v1/addons/"+name+"/sync", body) }
	demo := l.create(t, addon("demo", pendingPlan))

	t.Run("the signed approval is stored before the response", func(t *testing.T) {
		r := send("demo", "")
		a := l.read(t, "demo")
		want := map[string]any{"plan": planHash, "generation": float64(a.Generation), "workflowID": "addon/demo/" + string(demo.UID)}
		if diff := cmp.Diff(want, r.object(t)); diff != "" || r.code != http.StatusAccepted {
			t.Errorf("%d (-want +got):\n%s", r.code, diff)
		}
		sign, _ := l.sets.Signer(t.Context())
		if who, verified := request.Approver(a, sign); a.Spec.Approve != planHash || who != "tester" || !verified {
			t.Errorf("approve %q by %q, verified %t", a.Spec.Approve, who, verified)
		}
	})
	t.Run("concurrent repeats write nothing, with or without the hash", func(t *testing.T) {
		before := l.read(t, "demo").ResourceVersion
		var all sync.WaitGroup
		for _, body := range []string{"", "{}", `{"plan":""}`, `{"plan":"` + planHash + `"}`} {
			all.Go(func() {
				if r := send("demo", body); r.code != http.StatusAccepted {
					t.Errorf("%s: %d %s", body, r.code, r.text)
				}
			})
		}
		all.Wait()
		if after := l.read(t, "demo").ResourceVersion; after != before {
			t.Error("it was written again")
		}
	})
	l.create(t, addon("synced"))
	l.create(t, addon("halted", pendingPlan, func(a *addons.Addon) { a.Spec.Suspend = true }))
	deleting := l.create(t, addon("going", pendingPlan, withFinalizer))
	if err := l.cluster.Delete(t.Context(), deleting); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		addon, body      string
		code             int
		errCode, wantMsg string
	}{
		"no pending plan":              {"synced", "", 409, "no_plan", "it is Synced: all is well; see fairlead addon list"},
		"a different plan":             {"demo", `{"plan":"` + strings.Repeat("a", 52) + `"}`, 409, "other_plan", "the pending plan is " + planHash + ": review it with `fairlead addon diff demo`"},
		"a suspended add-on":           {"halted", "", 409, "suspended", "set spec.suspend to false"},
		"an add-on being deleted":      {"going", "", 409, "being_deleted", "is being deleted"},
		"an unknown add-on":            {"none", "", 404, "unknown_addon", "see fairlead addon list"},
		"an unknown field":             {"demo", `{"hash":"a"}`, 400, "invalid_body", "the fields are plan"},
		"an invalid hash":              {"demo", `{"plan":"../../etc"}`, 400, "invalid_body", "not a valid plan hash"},
		"a hash that is too long":      {"demo", `{"plan":"` + strings.Repeat("a", 30) + ":" + strings.Repeat("a", 64) + `"}`, 400, "invalid_body", "not a valid plan hash"},
		"a body that is not an object": {"demo", `[]`, 400, "invalid_body", "must be a JSON object"},
	} {
		t.Run(name+" is refused", func(t *testing.T) {
			r := send(test.addon, test.body)
			if message, _ := r.field(t, "message").(string); r.code != test.code || r.field(t, "error") != test.errCode || !strings.Contains(message, test.wantMsg) {
				t.Errorf("%d %s, want %d %s", r.code, r.text, test.code, test.errCode)
			}
		})
	}
	t.Run("a query is refused", func(t *testing.T) {
		if r := l.do(http.MethodPost, "/v1/addons/demo/sync?plan="+planHash, ""); r.code != 400 || r.field(t, "error") != "invalid_query" {
			t.Errorf("%d %s", r.code, r.text)
		}
	})
}

func TestDeleteAddon(t *testing.T) {
	l := newLiveWorld(t)
	send := func(name, query string) reply { return l.do(http.MethodDelete, "/v1/addons/"+name+query, "") }
	for query, uninstall := range map[string]bool{"": false, "?uninstall=false": false, "?uninstall=true": true} {
		t.Run("with "+query, func(t *testing.T) {
			name := "plain" + strings.Map(func(r rune) rune {
				if r >= 'a' && r <= 'z' {
					return r
				}
				return -1
			}, query)
			a := l.create(t, addon(name, withFinalizer))
			want := map[string]any{"name": name, "uninstall": uninstall, "objectsTotal": 1.0, "uid": string(a.UID)}
			for range 2 {
				r := send(name, query)
				if diff := cmp.Diff(want, r.object(t)); diff != "" || r.code != http.StatusAccepted {
					t.Errorf("%d (-want +got):\n%s", r.code, diff)
				}
			}
			if a = l.read(t, name); a.DeletionTimestamp.IsZero() || a.Uninstalls() != uninstall {
				t.Errorf("deleting since %s, uninstalls: %t", a.DeletionTimestamp, a.Uninstalls())
			}
			r := send(name, map[bool]string{true: "", false: "?uninstall=true"}[uninstall])
			if r.code != 409 || r.field(t, "error") != "being_deleted" || !strings.Contains(r.text, map[bool]string{true: "remove the annotation", false: "its objects are retained"}[uninstall]) {
				t.Errorf("with the opposite uninstall value: %d %s", r.code, r.text)
			}
		})
	}
	l.create(t, addon("ours", func(a *addons.Addon) {
		a.Labels = map[string]string{addons.LabelGitOps: "true"}
		a.Annotations = map[string]string{addons.AnnotationSource: "addons/ours.yaml@1234"}
	}))
	for name, test := range map[string]struct {
		addon, query     string
		code             int
		errCode, wantMsg string
	}{
		"an add-on defined in git": {"ours", "?uninstall=true", 409, "managed_in_git", "(addons/ours.yaml@1234, annotation rendimiento.ai/source) but no GitSync manages it: delete its definition there"},
		"none":                     {"none", "", 404, "unknown_addon", "fairlead addon list"},
		"an invalid value":         {"ours", "?uninstall=yes", 400, "invalid_query", "true or false"},
		"a repeated parameter":     {"ours", "?uninstall=true&uninstall=false", 400, "invalid_query", "2 times"},
		"an unknown parameter":     {"ours", "?unistall=true", 400, "invalid_query", "unistall"},
	} {
		t.Run(name+" is refused", func(t *testing.T) {
			r := send(test.addon, test.query)
			if message, _ := r.field(t, "message").(string); r.code != test.code || r.field(t, "error") != test.errCode || !strings.Contains(message, test.wantMsg) {
				t.Errorf("%d %s, want %d %s", r.code, r.text, test.code, test.errCode)
			}
		})
	}
	if a := l.read(t, "ours"); !a.DeletionTimestamp.IsZero() || a.Uninstalls() {
		t.Errorf("an add-on defined in git: %+v", a.ObjectMeta)
	}
}

// The client imports only the standard library, so it has its own copy.
func TestClientAndWorkflowAgreeOnNoPlan(t *testing.T) {
	if api.NoPlan != wire.NoPlan {
		t.Errorf("client.NoPlan = %q, want %q", api.NoPlan, wire.NoPlan)
	}
}
