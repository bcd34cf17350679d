package gitsync_test

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/client"
	"example.com/fairlead/api/server"
	"example.com/fairlead/api/server/tokenstore"
	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/addons/proposals"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/proxies/lease/leader"
	"example.com/fairlead/internal/proxies/lease/leasetest"
	"example.com/fairlead/starter"
)

// replica is one replica of Fairlead's HTTP API. It shares the Kubernetes API server with the sync, so that
// these tests can check that the sync understands what the HTTP API commits.
type replica struct {
	*client.Client
	handler http.Handler
}

func (w *fixture) api() replica {
	log := localtest.Quiet()
	tokens, err := tokenstore.Open(testutil.TokensFile(w.t), "", log, clock.RealClock{})
	w.must(err)

	api, err := server.New(server.Options{
		Tokens:  tokens,
		Elector: leader.New(leader.Options{Place: leasetest.NewPlace(), Log: log}), Secrets: w.client, Objects: w.client, Workflows: &starter.Signaller{}, Log: log,
		Addons: &server.Addons{Cache: w.client, Objects: w.client, Live: w.client, Sets: intactSets{}, Namespace: "default", Git: &proposals.Editor{Client: w.client, Source: w.source, Log: log}},
	})
	w.must(err)
	s := httptest.NewServer(api)
	w.t.Cleanup(s.Close)

	c, err := client.New(client.Options{URL: s.URL, Token: testutil.OperatorToken})
	w.must(err)

	return replica{c, testutil.AsOperator(api)}
}

func (r replica) post(path, body string, header ...string) int {
	req, reply := httptest.NewRequest(http.MethodPost, path, strings.NewReader(body)), httptest.NewRecorder()
	req.Header.Set("Content-Type", "application/json")
	if len(header) > 0 {
		req.Header.Set(header[0], header[1])
	}
	r.handler.ServeHTTP(reply, req)
	return reply.Code
}

func TestEachEditIsOneCommit(t *testing.T) {
	w := newFixture(t, files{"README.md": "x"})
	api, ctx := w.api(), t.Context()
	text := "# " + strings.Repeat("long ", 20_000) + "\n\n" + chart("a")
	first, err := api.PutAddon(ctx, "a", client.AddonPut{YAML: text})
	w.must(err)
	for range 2 {
		_, err = api.PatchAddon(ctx, "a", client.AddonPatch{Suspend: new(true)})
		w.must(err)
	}
	for _, version := range []string{first.Version, ""} {
		_, err = api.PutAddon(ctx, "a", client.AddonPut{YAML: chart("a"), Version: version})
		if conflict := new(client.ConflictError); !errors.As(err, &conflict) || conflict.Current.YAML != text+"suspend: true\n" {
			t.Errorf("PUT with version %q: %v", version, err)
		}
	}
	_, err = api.PutAddon(ctx, "b", client.AddonPut{YAML: chart("c")})
	contains(t, fmt.Sprint(err), "invalid_definition")
	back, err := api.RollbackAddon(ctx, "a", first.Commit[:7])
	w.must(err)
	equal(t, back.Definition, first.Definition)

	w.sync("Synced")
	w.addFinalizer("a")
	_, err = api.DeleteAddon(ctx, "a", true)
	w.must(err)
	w.sync("Synced")
	equal(t, w.deletionState("a"), "uninstalled")
	equal(t, w.Pull().Git("log", "--format=%an: %s"), `tester: addons: uninstall a (by tester via fairlead)
tester: addons: roll back a (by tester via fairlead)
tester: addons: suspend a (by tester via fairlead)
tester: addons: install a (by tester via fairlead)
test: Initial commit`)
}

func TestAMistypedNameGetsARemedy(t *testing.T) {
	api := newFixture(t, files{"addons/a.yaml": chart("a")}).api()

	_, err := api.PutAddon(t.Context(), "lonhorn", client.AddonPut{Catalog: &client.CatalogInstall{ID: "lonhorn"}})
	contains(t, fmt.Sprint(err), "see fairlead addon catalog")

	_, err = api.Definition(t.Context(), "b")
	contains(t, fmt.Sprint(err), "see fairlead addon list")
}

func TestReplicasLoseNoConcurrentEdit(t *testing.T) {
	w := newFixture(t, files{"README.md": "x"})
	names := []string{"cloudnative-pg", "hajimari", "longhorn"}
	var all sync.WaitGroup
	for _, name := range names {
		api := w.api()
		all.Go(func() {
			if _, err := api.PutAddon(t.Context(), name, client.AddonPut{Catalog: &client.CatalogInstall{ID: name}}); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	equal(t, w.sync("Synced").Applied, names)
}

func TestFilesFromWindowsCanBeEdited(t *testing.T) {
	crlf := strings.NewReplacer("\n", "\r\n").Replace
	utf16 := "\xff\xfe" + strings.Join(strings.Split(crlf(chart("a")), ""), "\x00") + "\x00"
	w := newFixture(t, files{"addons/a.yaml": utf16})
	api := w.api()
	current, err := api.Definition(t.Context(), "a")
	w.must(err)
	equal(t, current.YAML, crlf(chart("a")))
	done, err := api.PutAddon(t.Context(), "a", client.AddonPut{YAML: chart("a") + "prune: true\n", Version: current.Version})
	w.must(err)
	equal(t, done.YAML, crlf(chart("a")+"prune: true\n"))
}

func TestAmbiguousEditsAreRefused(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a"), "addons/copy.yaml": chart("a")})
	api, commit := w.api(), w.sync("InvalidDefinitions").Commit
	_, err := api.DeleteAddon(t.Context(), "a", true)
	contains(t, fmt.Sprint(err), "duplicate_definition: addons/copy.yaml")
	_, err = api.PatchAddon(t.Context(), "a", client.AddonPatch{Version: "1.10.3"})
	contains(t, fmt.Sprint(err), "use PUT to change the chart version")
	w.must(w.client.Create(t.Context(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: "other"}, Spec: w.object.Spec}))
	_, err = api.PutAddon(t.Context(), "b", client.AddonPut{YAML: chart("b")})
	contains(t, fmt.Sprint(err), "other, "+w.object.Name+" with --git-sync")
	equal(t, w.Pull().Git("rev-parse", "HEAD"), commit)
}

func TestRejectedUninstallChangesNothing(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a")})
	status, before := w.sync("Synced"), w.addon("a")
	w.RejectPushes()
	_, err := w.api().DeleteAddon(t.Context(), "a", true)
	contains(t, fmt.Sprint(err), "main is protected")
	equal(t, w.sync("Synced"), status)
	equal(t, w.addon("a"), before)
}

func TestWebhooksAreAuthenticated(t *testing.T) {
	const token = "s3cret"
	w := newFixture(t, files{"addons/a.yaml": chart("a")})
	w.must(w.client.Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: w.object.Name}, StringData: files{"token": token + "\n"}}))
	w.patch(w.object, `{"spec":{"webhookSecretRef":{"name":"`+w.object.Name+`"}}}`)
	sign := func(body string) string {
		mac := hmac.New(sha256.New, []byte(token))
		mac.Write([]byte(body))
		return fmt.Sprintf("%x", mac.Sum(nil))
	}
	api, large := w.api(), strings.Repeat("x", 25<<20)
	for _, test := range []struct {
		host, header, value, body string
		want                      int
	}{
		{"github", "X-Hub-Signature-256", "sha256=" + sign(large), large, 202},
		{"github", "X-Hub-Signature-256", "sha256=" + sign(large+"x"), large + "x", 413},
		{"github", "X-Hub-Signature-256", "sha256=" + sign("{}"), "{ }", 401},
		{"gitea", "X-Gitea-Signature", sign("{}"), "{}", 202},
		{"gitea", "X-Gitea-Signature", token, "{}", 401},
		{"gitlab", "X-Gitlab-Token", token, "{}", 202},
		{"gitlab", "X-Gitlab-Token", "", "{}", 401},
		{"bitbucket", "X-Hub-Signature", "sha256=" + sign("{}"), "{}", 202},
		{"azure", "X-Fairlead-Token", token, "{}", 202},
		{"other", "X-Gitlab-Token", token, "{}", 404},
	} {
		before := w.sync("Synced")
		got := api.post("/v1/webhooks/"+test.host, test.body, test.header, test.value)
		after := w.sync("Synced")

		woken := after.ObservedInputs != before.ObservedInputs
		if got != test.want || woken != (got == 202) {
			t.Errorf("%s %q: status %d, want %d; sync requested: %t", test.host, test.value, got, test.want, woken)
		}

		if recorded := after.ObservedResourceVersion != before.ObservedResourceVersion; recorded != woken {
			t.Errorf("%s %q: the status records a new version: %t, want %t", test.host, test.value, recorded, woken)
		}
	}
}

// intactSets has the inventory of every add-on.
type intactSets struct{ server.Sets }

func (intactSets) InventoryLost(context.Context, *addons.Addon) (bool, error) { return false, nil }
