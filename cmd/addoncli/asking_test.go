package addoncli_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/contexts"
)

const onceFailed = "waiting for approval: commit 81d07ce failed in staging, although it is healthy there now"

func holds(cause addons.HoldCause, askedIn string) func(*addons.Addon) {
	return func(a *addons.Addon) {
		a.Status.Phase = addons.PhasePending
		a.Status.Hold = &addons.Hold{Reason: addons.HoldFollow, Cause: cause, AskedIn: askedIn, Message: onceFailed}
	}
}

func needsHash(a *addons.Addon) { a.Status.Plan.Approval = addons.ApprovalHash }

func installed(a *addons.Addon) {
	a.Status.Phase = addons.PhaseSynced
	a.Status.Message = "done"
	a.Status.Plan = nil
	a.Status.Hold = nil
	a.Status.Summary = nil
}

// edit changes an Addon as its workflow would.
func (s *shell) edit(name string, edits ...func(*addons.Addon)) {
	var a addons.Addon
	if err := s.cluster.Get(s.t.Context(), client.ObjectKey{Name: name}, &a); err != nil {
		s.t.Error(err)
	}

	for _, edit := range edits {
		edit(&a)
	}

	a.Status.ObservedGeneration = a.Generation

	if err := s.cluster.Update(s.t.Context(), &a); err != nil {
		s.t.Error(err)
	}
}

// reacting returns a URL for the API at target. It calls react with the path of each request, before the client has the response.
func reacting(t *testing.T, target string, react func(path string)) string {
	t.Helper()

	parsed, err := url.Parse(target)
	if err != nil {
		t.Fatal(err)
	}

	proxy := httputil.NewSingleHostReverseProxy(parsed)
	proxy.ModifyResponse = func(r *http.Response) error {
		react(r.Request.URL.Path)

		return nil
	}

	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)

	return front.URL
}

// reactIn is reacting for a stored context.
func reactIn(t *testing.T, name string, react func(path string)) {
	t.Helper()

	store, err := contexts.Load()
	if err != nil {
		t.Fatal(err)
	}

	store.Contexts[name] = contexts.Stored{URL: reacting(t, store.Contexts[name].URL, react), TokenFile: os.DevNull}

	if err := store.Save(); err != nil {
		t.Fatal(err)
	}
}

func (s *shell) wantPrinted(texts ...string) {
	s.t.Helper()

	for _, want := range texts {
		if got := s.out.String() + s.err.String(); !strings.Contains(got, want) {
			s.t.Errorf("output lacks %q:\n%s", want, got)
		}
	}
}

func TestSyncOfSeveralClustersApprovesAQuestionThatSkipsNoSoak(t *testing.T) {
	const command = ": fairlead --context 'prod-b' addon sync demo\n"

	for name, test := range map[string]struct {
		hold     func(*addons.Addon)
		approved []string
		prints   string
	}{
		"untested":            {holds(addons.HoldUntested, ""), []string{"prod-b"}, "approved plan"},
		"once failed":         {holds(addons.HoldStalled, ""), []string{"prod-b"}, "prod-b: " + onceFailed},
		"asked in a wave":     {holds(addons.HoldStalled, "prod-a"), nil, "approve the change in prod-a first; to skip its soak there" + command},
		"soaking":             {holds("", ""), nil, "without waiting for a followed cluster" + command},
		"outpaced by commits": {holds(addons.HoldBehind, ""), nil, "without waiting for a followed cluster" + command},
		"rejected":            {holds(addons.HoldRejected, ""), nil, "apply it anyway" + command},
	} {
		t.Run(name, func(t *testing.T) {
			shells := newClusters(t)
			s := shells["prod-b"]
			s.edit("demo", test.hold)

			s.mustRun("sync", "demo", "--context", "prod-b*", "--yes")
			s.wantPrinted(test.prints)
			wantApproved(t, shells, test.approved...)
		})
	}
}

func TestSyncOfSeveralClustersAnswersAQuestionWithYesAsARequestWithoutAHash(t *testing.T) {
	shells := newClusters(t)
	s := shells["prod-a"]
	s.edit("demo", holds(addons.HoldUntested, ""), needsHash)

	// In prod-b, reading git brings another plan.
	shells["prod-b"].edit("demo", holds(addons.HoldUntested, ""))
	reactIn(t, "prod-b", func(path string) {
		if path == "/v1/addons/demo" {
			shells["prod-b"].edit("demo", func(a *addons.Addon) { a.Status.Plan.Hash = planHash })
		}
	})

	s.mustFail("failed on 2 of 2 clusters", "sync", "demo", "--context", "prod-[ab]", "--yes")
	s.wantPrinted("--plan "+hashOf("prod-a")+" --context 'prod-a'", "--plan "+planHash+" --context 'prod-b'")
	wantApproved(t, shells)
}

func awaitsDependency(a *addons.Addon) {
	a.Status.Phase = addons.PhasePending
	a.Status.Message = "waits for its dependency"
	a.Status.Summary = &addons.Summary{WaitingFor: "Dependencies"}
}

// newCluster has the add-ons base and demo, whose first installs ask. The add-on auto depends on base and needs no
// approval, and web depends on auto and asks. The others must not be approved.
func newCluster(t *testing.T) *shell {
	t.Helper()

	asks := holds(addons.HoldUntested, "")
	released := func(a *addons.Addon) { a.Status.Releases = []addons.ReleaseRecord{{Number: 1}} }

	s := newShell(t,
		addon("base", withPendingPlan, asks), addon("demo", withPendingPlan, asks), addon("auto", awaitsDependency), addon("web", awaitsDependency),
		addon("done"), addon("manual", withPendingPlan), addon("upgrade", withPendingPlan, asks, released),
		addon("soaking", withPendingPlan, holds("", "")), addon("wave", withPendingPlan, holds(addons.HoldStalled, "prod-eu")),
	)

	// Each step follows the request with its path, in this order.
	steps := []struct {
		path, name string
		edits      []func(*addons.Addon)
	}{
		{"base/sync", "base", []func(*addons.Addon){installed}},
		{"demo/sync", "demo", []func(*addons.Addon){installed}},
		{"auto/refresh", "auto", []func(*addons.Addon){installed, becomes(addons.PhaseSyncing, "on")}},
		{"web/refresh", "auto", []func(*addons.Addon){installed}},
		{"web/refresh", "web", []func(*addons.Addon){withPendingPlan, asks}},
		{"web/sync", "web", []func(*addons.Addon){installed}},
	}

	t.Setenv(cli.EnvURL, reacting(t, os.Getenv(cli.EnvURL), func(path string) {
		s.mu.Lock()
		defer s.mu.Unlock()

		if len(steps) > 0 && path == "/v1/addons/"+steps[0].path {
			s.edit(steps[0].name, steps[0].edits...)
			steps = steps[1:]
		}
	}))

	return s
}

func (s *shell) wantInstalled(names ...string) {
	s.t.Helper()

	var want []string
	for _, name := range names {
		want = append(want, "POST /v1/addons/"+name+`/sync {"plan":"`+planHash+`"}`)
	}

	if diff := cmp.Diff(want, s.mutations); diff != "" {
		s.t.Errorf("changes (-want +got):\n%s", diff)
	}
}

func TestSyncOfInstallsAsksOnceAndNamesTheRest(t *testing.T) {
	s := newCluster(t)
	s.mustFail("pass --yes", "sync", "--installs")

	s.terminal = true
	s.in = "n\n"
	s.mustFail("canceled", "sync", "--installs")
	s.wantInstalled()

	s.in = "y\n"
	s.mustRun("sync", "--installs")
	s.wantInstalled("base", "demo")
	s.wantPrinted("\ndemo     1 to create, 1 to prune   "+onceFailed+"\nContinue? [y/N] approved plan",
		"web is left out: Pending: waits for its dependency\n", "soaking is left out", "wave is left out")
}

func TestSyncOfInstallsWaitsForDependents(t *testing.T) {
	s := newCluster(t)

	s.mustRun("sync", "--installs", "--yes", "--wait", "--timeout", "10s")
	s.wantInstalled("base", "demo", "web")
	s.wantPrinted("web: Synced: done\n", "soaking is left out")

	s.mustRun("sync", "--installs")
	s.wantPrinted("no first install asks for approval\n")
}

func TestSyncOfInstallsApprovesHarmOnlyIfAPersonSawIt(t *testing.T) {
	s := newCluster(t)
	s.plan.Hash = planHash
	s.edit("base", needsHash)

	s.mustFail("fairlead addon sync base --plan "+planHash, "sync", "--installs", "--yes")
	s.wantInstalled("demo")

	t.Setenv("NO_COLOR", "1")

	s.terminal = true
	s.in = "n\n"
	s.mustFail("canceled", "sync", "--installs")
	s.wantPrinted("\nplan " + planHash + ":")
}

func TestSyncOfInstallsRefusesWhatSelectsOtherPlans(t *testing.T) {
	s := newClusters(t)["prod-a"]

	s.mustFail("either --installs or an add-on's name", "sync", "demo", "--installs")
	s.mustFail("[installs plan]", "sync", "--installs", "--plan", planHash)
	s.mustFail("--installs takes one context", "sync", "--installs", "--context", "prod-*")
}
