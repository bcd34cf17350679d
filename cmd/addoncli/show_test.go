package addoncli_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/ports"
)

func TestAddonsAreListed(t *testing.T) {
	s := newShell(t, addon("demo", withPendingPlan, func(a *addons.Addon) {
		a.Status.Revision, a.Status.Adopted, a.Status.Sets = "storage-2.0.0", true, &addons.Sets{Render: "r1"}
		a.Status.Releases = []addons.ReleaseRecord{{Revision: "storage-1.2.3", Outcome: addons.OutcomeSucceeded, Render: "r1"}}
		a.Status.Hold = &addons.Hold{Reason: "Window", Until: &metav1.Time{Time: start}}
	}), addon("a", func(a *addons.Addon) {
		a.DeletionTimestamp, a.Finalizers = &metav1.Time{Time: start}, []string{addons.Finalizer}
		a.Status.Message = "two\nlines, \x1b[31mred\x1b[0m " + strings.Repeat("x", 100) + ": no such host"
	}), addon("web", func(a *addons.Addon) {
		a.Status.Health = &addons.Health{Status: addons.HealthProgressing, Message: "pod web-1 is not scheduled"}
	}))
	want := `NAME   PHASE       NAMESPACE   REVISION        HEALTH    PENDING   WAITING   NEWER   MESSAGE
a      Deleting    storage     storage-1.2.3   Healthy   -   -   -   two lines, �[31mred�[0m ` + strings.Repeat("x", 100) + `: no such host
demo   OutOfSync   storage     storage-1.2.3   Healthy   storage-2.0.0: 1 to create, 1 to prune   Window until 2026-03-01 12:00:00Z   -   2 changes wait
web    Synced      storage     storage-1.2.3   Progressing   -   -   -   all is well; pod web-1 is not scheduled
`
	if diff := cmp.Diff(strings.Fields(want), strings.Fields(s.mustRun("list"))); diff != "" {
		t.Errorf("%s\n(-want +got):\n%s", s.out.String(), diff)
	}
	var got struct {
		Addons []struct{ Name string }
		Count  int
	}
	if err := json.Unmarshal([]byte(s.mustRun("ls", "-o", "json")), &got); err != nil || got.Count != 3 || got.Addons[1].Name != "demo" {
		t.Errorf("%+v, %v", got, err)
	}
}

func somePlan() api.Plan {
	return api.Plan{
		Hash: planHash, Counts: api.PlanCounts{Update: 1, Unchanged: 3},
		Items: []api.PlanItem{{
			Object: api.Object{Group: "apps", Version: "v1", Kind: "Deployment", Namespace: "storage", Name: "ui"}, Action: "update",
			Unverified: "why \x1b]0;title\x07", Diff: "--- live\n+++ planned\n@@ -1 +1 @@\n-replicas: 1\n+replicas: 2\n same\n",
		}},
	}
}

func TestDiffPrintsThePlan(t *testing.T) {
	const plain = `add-on demo is OutOfSync: 2 changes wait
plan ` + planHash + `: 1 to update, 3 unchanged

update Deployment.apps storage/ui
  unverified: why �]0;title�
--- live
+++ planned
@@ -1 +1 @@
-replicas: 1
+replicas: 2
 same

approve it with: fairlead addon sync demo --plan ` + planHash + "\n"
	s := newShell(t, addon("demo", withPendingPlan))
	s.plan = somePlan()
	if diff := cmp.Diff(plain, s.mustRun("diff", "demo")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	s.terminal = true
	coloured := s.mustRun("diff", "demo")
	for _, line := range []string{"\x1b[1mupdate Deployment.apps storage/ui\x1b[0m", "\x1b[1m--- live\x1b[0m", "\x1b[36m@@ -1 +1 @@\x1b[0m", "\x1b[31m-replicas: 1\x1b[0m", "\x1b[32m+replicas: 2\x1b[0m", " same"} {
		if !strings.Contains(coloured, "\n"+line+"\n") {
			t.Errorf("on a terminal it has no %q:\n%q", line, coloured)
		}
	}
	t.Setenv("NO_COLOR", "1")
	if diff := cmp.Diff(plain, s.mustRun("diff", "demo")); diff != "" {
		t.Errorf("without colours (-want +got):\n%s", diff)
	}
	var got struct {
		Hash  string
		Items []struct{ Action, Diff string }
	}
	if err := json.Unmarshal([]byte(s.mustRun("diff", "demo", "-o", "json")), &got); err != nil || got.Hash != planHash || got.Items[0].Diff != somePlan().Items[0].Diff {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestDiffOfASyncedAddon(t *testing.T) {
	s := newShell(t, addon("demo"))
	if got := s.mustRun("diff", "demo"); got != "no pending plan: add-on demo is Synced: all is well\n" {
		t.Errorf("stdout is %q", got)
	}
	s.mustFail("no_plan", "diff", "demo", "-o", "json")
	s = newShell(t, addon("demo", progressing))
	if got := s.mustRun("diff", "demo"); got != "no pending plan: add-on demo is Synced: all is well; Progressing: pod web-1 waits for its image\n" {
		t.Errorf("for an unhealthy add-on it prints %q", got)
	}
}

func TestHistoryHasTheNewestFirst(t *testing.T) {
	entry := func(hours int, revision string, edit func(*addons.HistoryEntry)) addons.HistoryEntry {
		h := addons.HistoryEntry{Revision: revision, PlanHash: planHash, At: metav1.NewTime(start.Add(time.Duration(hours) * time.Hour)), Outcome: addons.OutcomeSucceeded, Message: "3 created"}
		edit(&h)
		return h
	}
	s := newShell(t, addon("demo", func(a *addons.Addon) {
		a.Status.History = []addons.HistoryEntry{
			entry(0, "storage-1.2.1", func(h *addons.HistoryEntry) { h.Workflow = "addon/demo/sync/1-a" }),
			entry(1, "storage-1.2.2", func(h *addons.HistoryEntry) { h.Who, h.Verified = "anna", true }),
			entry(2, "storage-1.2.3", func(h *addons.HistoryEntry) { h.Who, h.Outcome, h.Message = "kubectl", addons.OutcomeStopped, "moved" }),
		}
	}))

	want := `WHEN                   REVISION        PLAN            WHO                    OUTCOME     MESSAGE     WORKFLOW
2026-03-01 14:00:00Z   storage-1.2.3   0123456789ab…   kubectl (unverified)   Stopped     moved       -
2026-03-01 13:00:00Z   storage-1.2.2   0123456789ab…   anna                   Succeeded   3 created   -
2026-03-01 12:00:00Z   storage-1.2.1   0123456789ab…   -                      Succeeded   3 created   addon/demo/sync/1-a https://ui/namespaces/prod/workflows/addon%2Fdemo%2Fsync%2F1-a
`
	if diff := cmp.Diff(want, s.mustRun("history", "demo")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	var got struct {
		History []struct{ Revision, PlanHash string }
	}
	if err := json.Unmarshal([]byte(s.mustRun("history", "demo", "-o", "json")), &got); err != nil || got.History[0].Revision != "storage-1.2.3" || got.History[0].PlanHash != planHash {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestInvalidArgumentsAreRejected(t *testing.T) {
	free, err := ports.Reserve(1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(free.Release)
	closed := fmt.Sprintf("http://127.0.0.1:%d", free.Ports[0])
	s := newShell(t, addon("demo", withPendingPlan))
	for want, args := range map[string][]string{
		"use one of text, json":                          {"list", "-o", "yaml"},
		"name the add-on: fairlead addon diff NAME;":     {"diff"},
		`"x"; usage: addon history NAME`:                 {"history", "demo", "x"},
		"add-on none not found; see fairlead addon list": {"sync", "none"},
		"unknown_addon":                                  {"diff", "../demo"},
		"needs the first 8 characters of a hash":         {"sync", "demo", "--plan", "short"},
		"cannot prompt for confirmation; pass --yes":     {"uninstall", "demo"},
		"nothing listens at " + closed:                   {"list", "--api-url", closed},
	} {
		s.mustFail(want, args...)
	}
}

func TestTablesNameTheCommitThatChangedTheAddon(t *testing.T) {
	tip, change, later := strings.Repeat("1", 40), strings.Repeat("2", 40), strings.Repeat("3", 40)
	s := newShell(t, addon("demo", func(a *addons.Addon) {
		a.Status.Phase, a.Status.Revision, a.Status.Message = addons.PhaseSynced, tip, "2 objects match "+tip
		a.Status.Releases = []addons.ReleaseRecord{{Number: 1, Revision: "storage-1.2.3"}, {Number: 2, Revision: tip, Commit: change, Outcome: addons.OutcomeSucceeded}}
		a.Status.History = []addons.HistoryEntry{{Revision: "storage-1.2.3", Commit: later}, {Revision: tip, Commit: change}, {Revision: tip, Commit: later}}
	}))
	if got := s.mustRun("list"); !strings.Contains(got, "match "+change[:7]+"\n") || strings.Contains(got, change[:8]) || strings.Contains(got, tip[:7]) {
		t.Errorf("list printed\n%s\nwant %s instead of %s", got, change[:7], tip[:7])
	}
	for _, command := range []string{"history", "releases"} {
		if got := s.mustRun(command, "demo"); !strings.Contains(got, change[:7]) || strings.Contains(got, change[:8]) || !strings.Contains(got, "storage-1.2.3") || strings.Contains(got, tip[:7]) {
			t.Errorf("%s printed\n%s\nwant the chart version, and %s instead of %s", command, got, change[:7], tip[:7])
		}
		if got := s.mustRun(command, "demo", "-o", "json"); !strings.Contains(got, tip) {
			t.Errorf("%s -o json printed\n%s\nwant the revision %s", command, got, tip)
		}
	}
}
