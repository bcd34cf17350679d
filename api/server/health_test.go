package server_test

import (
	"context"
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/proxies/sites"
	"example.com/fairlead/internal/status/attention"
)

func TestAChangeThatCannotRunIsAcceptedWithAWarning(t *testing.T) {
	w, _ := withAddons(t, addon("web", fullStatus))
	g := &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "main"}, Status: addons.GitSyncStatus{
		Branch: "main", Commit: "0123456789", Conditions: []metav1.Condition{{Type: "Ready", Status: "True"}},
		Unread: []addons.InvalidFile{{File: "addons/a/b.yaml", Message: "in a subfolder"}},
	}}
	if err := errors.Join(w.cluster.Create(t.Context(), g), w.cluster.Create(t.Context(), proxy("demo"))); err != nil {
		t.Fatal(err)
	}
	temporal := attention.Down(attention.Temporal, "refused")
	w.options.Components = func(context.Context) []api.Component { return []api.Component{temporal} }
	w.options.Addons.Live, w.options.Addons.Objects = w.cluster, w.cluster
	w.build()

	const stalled = "Changes are stalled: Temporal is unreachable. They are saved, and will be carried out after the outage."
	var got api.Health
	w.do(http.MethodGet, "/v1/health", "").into(t, &got)
	want := api.Health{
		Stalled: stalled, Components: []api.Component{temporal, {Name: "lease-store", State: "Up"}, {Name: "tokens-file", State: "Up"}},
		GitSyncs: []api.Component{{Name: "main", State: "Unknown", Message: "last synced main@0123456; newer commits are not deployed while changes are stalled; unread files: 1, such as addons/a/b.yaml: in a subfolder"}},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if r := w.do(http.MethodGet, "/v1/health?check=true", ""); r.code != http.StatusServiceUnavailable {
		t.Errorf("a check responded %d %s, want 503", r.code, r.text)
	}
	for _, test := range []struct{ method, path, want string }{
		{http.MethodPost, "/v1/gitsyncs/main/sync", stalled},
		{http.MethodPost, "/v1/proxies/crawl/demo/replace", stalled},
		{http.MethodGet, "/v1/addons", stalled},
		{http.MethodDelete, "/v1/cooldowns?target=shop.example", ""},
	} {
		if r := w.do(test.method, test.path, ""); r.code >= 300 || r.header.Get(api.HeaderWarning) != test.want {
			t.Errorf("%s: status %d, warning %q, want %q", test.path, r.code, r.header.Get(api.HeaderWarning), test.want)
		}
	}
}

func TestAFileThatIsNotInEffectNeedsAttention(t *testing.T) {
	w, tokens, as := withTokens(t, "read")
	targets := targetsFile(t, "targets: []")
	var err error

	w.options.Targets, err = sites.Open(targets, w.options.Log, w.clock)
	if err != nil {
		t.Fatal(err)
	}
	w.build()
	attention := func() (all []string) {
		w.advance(time.Second)
		var h api.Health
		w.do(http.MethodGet, "/v1/health", "", as["read"]).into(t, &h)
		for _, c := range h.Components {
			if c.NeedsAttention() {
				all = append(all, c.Name+": "+c.Message)
			}
		}
		return all
	}
	for name, path := range map[string]string{"tokens-file": tokens, "targets-file": targets} {
		valid, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for cause, damage := range map[string]func() error{
			"typo":           func() error { return os.WriteFile(path, []byte("typo: []"), 0o600) },
			"does not exist": func() error { return os.Remove(path) },
		} {
			if err := damage(); err != nil {
				t.Fatal(err)
			}
			if got := attention(); len(got) != 1 || !strings.HasPrefix(got[0], name+": the previous") || !strings.Contains(got[0], cause) {
				t.Errorf("components that need attention = %q, want %s with %q", got, name, cause)
			}
			if err := os.WriteFile(path, valid, 0o600); err != nil {
				t.Fatal(err)
			}
			if got := attention(); got != nil {
				t.Errorf("components that need attention after %s was repaired = %q, want none", name, got)
			}
		}
	}
}
