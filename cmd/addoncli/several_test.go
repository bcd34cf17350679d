package addoncli_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/cmd/addoncli"
	"example.com/fairlead/cmd/cli"
	"example.com/fairlead/cmd/contexts"
	"example.com/fairlead/internal/pkg/testutil"
)

// newClusters stores a context for each cluster: prod-a and prod-b wait for approval of one diff, and prod-c of another.
// prod-soak waits for a followed cluster, prod-done is in sync, prod-none lacks the add-on, and nothing listens for down.
func newClusters(t *testing.T) map[string]*shell {
	t.Helper()
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "none"))

	store, err := contexts.Load()
	if err != nil {
		t.Fatal(err)
	}

	shells := map[string]*shell{}
	store.Contexts["down"] = contexts.Stored{URL: "http://" + testutil.ReserveAddress(t), TokenFile: os.DevNull}

	for name, diff := range map[string]string{"prod-a": "+two", "prod-b": "+two", "prod-c": "+three", "prod-soak": "+four", "prod-none": "", "prod-done": ""} {
		a := addon("demo", withPendingPlan)
		a.Status.Plan.Hash = hashOf(name)

		switch name {
		case "prod-soak":
			a.Status.Hold = &addons.Hold{Reason: addons.HoldFollow}
		case "prod-done":
			a = addon("demo")
		case "prod-none":
			a = addon("other")
		}

		shells[name] = newShell(t, a)
		shells[name].plan = api.Plan{Hash: hashOf(name), Counts: api.PlanCounts{Update: 1}, Items: []api.PlanItem{
			{Object: api.Object{Kind: "ConfigMap", Name: "settings"}, Action: "update", Diff: diff},
		}}
		store.Contexts[name] = contexts.Stored{URL: os.Getenv(cli.EnvURL), TokenFile: os.DevNull}
	}

	if err := store.Save(); err != nil {
		t.Fatal(err)
	}

	return shells
}

func hashOf(cluster string) string { return cluster[len("prod-"):][:1] + planHash[1:] }

// wantApproved compares all changes in all clusters with an approval of each named cluster's own plan.
func wantApproved(t *testing.T, shells map[string]*shell, names ...string) {
	t.Helper()

	got := map[string][]string{}

	want := map[string][]string{}
	for _, name := range names {
		want[name] = []string{`POST /v1/addons/demo/sync {"plan":"` + hashOf(name) + `"}`}
	}

	for name, s := range shells {
		if len(s.mutations) > 0 {
			got[name] = s.mutations
		}
	}

	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("changes by cluster (-want +got):\n%s", diff)
	}
}

const distinctDiffs = `== prod-a, prod-b: 1 to update

update ConfigMap settings
+two

== prod-c: 1 to update

update ConfigMap settings
+three

`

func TestDiffOfSeveralClustersPrintsEachDistinctDiffOnce(t *testing.T) {
	s := newClusters(t)["prod-a"]

	const want = distinctDiffs + `== prod-soak: 1 to update

update ConfigMap settings
+four

CLUSTER     PLAN           WAITING    STATUS
prod-a      a123456789ab   Approval   OutOfSync: 2 changes wait
prod-b      b123456789ab   Approval   OutOfSync: 2 changes wait
prod-c      c123456789ab   Approval   OutOfSync: 2 changes wait
prod-done   -              -          Synced: all is well
prod-none   -              -          not installed
prod-soak   s123456789ab   Follow     OutOfSync: 2 changes wait
`
	if diff := cmp.Diff(want, s.mustRun("diff", "demo", "--context", "prod-*")); diff != "" {
		t.Errorf("output (-want +got):\n%s", diff)
	}

	s.mustFail("no cluster has the add-on typo", "diff", "typo", "--context", "prod-*")
	s.mustFail("--from takes one context", "diff", "demo", "--context", "prod-*", "--from", "1")
	s.mustFail("failed on 1 of 2 clusters: down", "diff", "demo", "--context", "prod-b,down", "-o", "json")

	var got struct {
		Clusters []struct {
			Cluster, Error string
			Plan           struct{ Hash string }
		}
	}
	if err := json.Unmarshal(s.out.Bytes(), &got); err != nil || len(got.Clusters) != 2 {
		t.Fatalf("output = %s (%v), want two clusters", &s.out, err)
	}

	down := got.Clusters[0]
	up := got.Clusters[1]

	if down.Cluster != "down" || down.Error == "" || up.Cluster != "prod-b" || up.Plan.Hash != hashOf("prod-b") {
		t.Errorf("clusters = %+v, want an error for down, and the plan of prod-b", got.Clusters)
	}
}

func TestSyncOfSeveralClustersAsksOnceAndSkipsNoSoak(t *testing.T) {
	shells := newClusters(t)
	s := shells["prod-a"]

	s.mustFail("pass --yes", "sync", "demo", "--context", "prod-*")
	s.mustFail("--plan takes one context", "sync", "demo", "--context", "prod-*", "--plan", planHash)
	s.mustRun("sync", "demo", "--context", "prod-so*", "--yes")

	t.Setenv("NO_COLOR", "1")

	s.terminal = true
	s.in = "n\n"
	s.mustFail("canceled", "sync", "demo", "--context", "prod-*")
	wantApproved(t, shells)

	s.in = "y\n"
	s.mustFail("failed on 1 of 7 clusters: down", "sync", "demo", "--context", "*")
	wantApproved(t, shells, "prod-a", "prod-b", "prod-c")

	for _, want := range []string{
		distinctDiffs + "Approve on prod-a, prod-b, prod-c? [y/N] CLUSTER", "\ndown        unreachable: nothing listens at ",
		"\nprod-b      approved plan " + hashOf("prod-b"), "\nprod-none   not approved: not installed\nprod-soak   not approved: OutOfSync: 2 changes wait\n",
	} {
		if !strings.Contains(s.out.String(), want) {
			t.Errorf("output lacks %q:\n%s", want, &s.out)
		}
	}
}

func TestSyncOfSeveralClustersEndsNoRollback(t *testing.T) {
	shells := newClusters(t)
	shells["prod-b"].editAtOnce = true
	shells["prod-b"].statusEdits = append(shells["prod-b"].statusEdits, func(a *addons.Addon) { a.Status.Rollback = &addons.RollbackStatus{Revision: 1} })

	shells["prod-a"].mustRun("sync", "demo", "--context", "prod-[ab]", "--yes")
	wantApproved(t, shells, "prod-a")
}

func TestTheCommandThatApprovesAPlanNamesItsContext(t *testing.T) {
	got := newClusters(t)["prod-a"].mustRun("diff", "demo", "--context", "prod-b")
	if want := "approve it with: fairlead --context 'prod-b' addon sync demo --plan " + hashOf("prod-b"); !strings.Contains(got, want) {
		t.Errorf("output lacks %q:\n%s", want, got)
	}
}

// answerAfter is a user who answers yes after something has happened.
type answerAfter func()

func (happen answerAfter) Read(p []byte) (int, error) {
	happen()

	return copy(p, "y\n"), nil
}

func TestSyncOfSeveralClustersChecksAgainAfterTheQuestion(t *testing.T) {
	shells := newClusters(t)

	cmd := &cobra.Command{Use: "addon", SilenceErrors: true, SilenceUsage: true}
	cmd.AddCommand(addoncli.CommandsOf(time.Second, time.Millisecond, time.Minute, func(any) bool { return true })...)
	cmd.SetArgs([]string{"sync", "demo", "--context", "prod-a,prod-b"})
	cmd.SetOut(io.Discard)
	cmd.SetIn(answerAfter(func() {
		shells["prod-b"].editAtOnce = true
		shells["prod-b"].statusEdits = append(shells["prod-b"].statusEdits, func(a *addons.Addon) { a.Status.Hold = &addons.Hold{Reason: addons.HoldFollow} })
	}))

	if err := cmd.ExecuteContext(t.Context()); err == nil || err.Error() != "failed on 1 of 2 clusters: prod-b" {
		t.Errorf("error = %v, want a failure of prod-b", err)
	}

	wantApproved(t, shells, "prod-a")
}

func TestSyncOfSeveralClustersWaitsForEach(t *testing.T) {
	shells := newClusters(t)
	s := shells["prod-a"]
	s.statusEdits = append(s.statusEdits, becomes(addons.PhaseSynced, "done", withoutPlan))
	shells["prod-b"].statusEdits = append(shells["prod-b"].statusEdits, becomes(addons.PhaseError, "hook failed", retryScheduled))

	s.mustFail("failed on 1 of 2 clusters: prod-b", "sync", "demo", "--context", "prod-[ab]", "--yes", "--wait")

	if !strings.Contains(s.err.String(), "prod-a: Synced: done\n") || !strings.Contains(s.out.String(), ", but add-on demo is Error: hook failed") {
		t.Errorf("want the progress of prod-a and the failure of prod-b, got:\n%s%s", &s.err, &s.out)
	}
}

func TestListOfSeveralClustersHasTheRowsOfEach(t *testing.T) {
	s := newClusters(t)["prod-a"]

	// The cluster's column comes first, and the others are those of a single cluster.
	want := strings.Fields(strings.Replace("CLUSTER "+s.mustRun("list", "--context", "prod-none"), "\n", " prod-none ", 1))
	if diff := cmp.Diff(want, strings.Fields(s.mustRun("list", "--context", "prod-n*"))); diff != "" {
		t.Errorf("cells (-want +got):\n%s", diff)
	}

	s.mustFail("failed on 1 of 3 clusters: down", "list", "--context", "prod-none,prod-a,down", "-o", "json")

	type row struct{ Cluster, Name string }

	var got struct{ Addons, Failures []row }
	if err := json.Unmarshal(s.out.Bytes(), &got); err != nil {
		t.Fatal(err)
	}

	if diff := cmp.Diff([]row{{"prod-a", "demo"}, {"prod-none", "other"}, {"down", ""}}, append(got.Addons, got.Failures...)); diff != "" {
		t.Errorf("rows (-want +got):\n%s", diff)
	}
}

func TestAConfirmationNamesItsCluster(t *testing.T) {
	s := newClusters(t)["prod-a"]
	s.terminal = true

	t.Setenv(contexts.Env, "prod-b")
	s.mustFail("canceled", "eject", "demo")

	if got := s.out.String(); got != "Continue on prod-b? [y/N] " {
		t.Errorf("prompt = %q, want it to name prod-b", got)
	}
}

func TestWaitOutlastsARestartOfTheAPI(t *testing.T) {
	for name, test := range map[string]struct {
		dropped int32
		timeout string
		fails   string
	}{
		"that ends":         {dropped: 20, timeout: "1m"},
		"until its timeout": {dropped: 1 << 30, timeout: "50ms", fails: "the sync did not finish within 50ms"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t, addon("demo", withPendingPlan))
			s.statusEdits = append(s.statusEdits, becomes(addons.PhaseSynced, "done", withoutPlan))

			target, err := url.Parse(os.Getenv(cli.EnvURL))
			if err != nil {
				t.Fatal(err)
			}

			// After the approval, the API drops connections.
			var toDrop atomic.Int32

			front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodPost {
					toDrop.Store(test.dropped)
				} else if toDrop.Add(-1) >= 0 {
					panic(http.ErrAbortHandler)
				}

				httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
			}))
			defer front.Close()

			// Without the client's own retries, each dropped request stands for an outage that exhausts them.
			cmd := &cobra.Command{Use: "addon", SilenceErrors: true, SilenceUsage: true}
			cmd.AddCommand(addoncli.CommandsOf(-1, time.Millisecond, time.Minute, func(any) bool { return false })...)
			cmd.SetArgs([]string{"sync", "demo", "--wait", "--timeout", test.timeout, "--api-url", front.URL})
			cmd.SetOut(io.Discard)
			cmd.SetErr(io.Discard)

			err = cmd.ExecuteContext(t.Context())
			if (err == nil) != (test.fails == "") || err != nil && !strings.Contains(err.Error(), test.fails) {
				t.Errorf("error = %v, want %q", err, test.fails)
			}
		})
	}
}
