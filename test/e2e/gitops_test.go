//go:build verify

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	workflowpb "go.temporal.io/api/workflow/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/render/rendertest"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// pushPredecessorDefinitions pushes two add-on definitions written for the add-on engine that Fairlead
// replaces, with only the chart URL changed. It first creates Umami's ConfigMap with different content, so that
// add-on has to adopt it.
func pushPredecessorDefinitions(t *testing.T, s *stack, repo *testutil.GitRepo) {
	archive := rendertest.Pack(t, "longhorn", map[string]string{
		"Chart.yaml":             "{apiVersion: v2, name: longhorn, version: 1.10.2}",
		"templates/setting.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata:\n  check: '{{ .Values.preUpgradeChecker.jobEnabled }}'\n",
		"templates/secret.yaml":  "apiVersion: v1\nkind: Secret\nmetadata: {name: backup}\nstringData: {password: c4nary-password}\n",
		"templates/hook.yaml":    "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: preflight, annotations: {helm.sh/hook: pre-install}}\n",
	})
	charts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/index.yaml" {
			_, _ = fmt.Fprint(w, "apiVersion: v1\nentries:\n  longhorn:\n  - {name: longhorn, version: 1.10.2, urls: [longhorn.tgz]}\n")
			return
		}
		_, _ = w.Write(archive)
	}))
	t.Cleanup(charts.Close)
	const settings = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: umami, namespace: umami}\ndata: {tracker: '%s'}\n"
	s.createObject("{apiVersion: v1, kind: Namespace, metadata: {name: umami}}")
	s.createObject(settings, "none")
	files := map[string]string{"umami/settings.yaml": fmt.Sprintf(settings, "<script>track()</script>")}
	for _, name := range []string{"longhorn.yaml", "umami.yaml"} {
		text, err := os.ReadFile("test/e2e/testdata/definitions/" + name)
		if err != nil {
			t.Fatal(err)
		}
		files["addons/"+name] = strings.Replace(string(text), "https://charts.longhorn.io", charts.URL, 1)
	}
	repo.Pull().Push("Add Longhorn and umami", files)
}

func editFromTheCommandLine(t *testing.T, s *stack, repo *testutil.GitRepo) {
	prints := func(want string, args ...string) {
		t.Helper()
		if got := s.fairlead(append([]string{"addon"}, args...)...); !strings.Contains(got, want) {
			t.Errorf("fairlead addon %v printed %q, want %q", args, got, want)
		}
	}
	prints("greeting, port", "catalog")
	prints("committed addons/cli.yaml", "install", "cli", "--catalog=greeter", "--set=greeting=Hi, all")
	first := repo.Pull().Git("rev-parse", "HEAD")
	file := s.example("cli.yaml")
	if err := os.WriteFile(file, []byte("# edited\n"+repo.Git("show", "HEAD:addons/cli.yaml")), 0o600); err != nil {
		t.Fatal(err)
	}
	prints("committed", "edit", "cli", "-f", file)
	prints("is unchanged", "resume", "cli")
	prints(first[:7], "revisions", "cli")
	prints("committed", "rollback", "cli", first[:7])
	if diff := repo.Pull().Git("diff", first); diff != "" {
		t.Errorf("after the rollback:\n%s", diff)
	}
	// A slow refresh prints a warning first.
	eventually.Sees(t, "the diff is current and empty", time.Minute, func() (bool, string) {
		got := s.fairlead("addon", "diff", "umami")
		return strings.HasPrefix(got, "no pending plan"), got
	})
	prints("committed the removal", "uninstall", "umami", "--keep-objects", "--yes")
}

// pollsAddNoHistory waits until an idle GitSync workflow has polled git within its first attempt, and checks that
// this added no history events.
func pollsAddNoHistory(t *testing.T, s *stack) {
	var g addons.GitSync
	if err := s.client().Get(t.Context(), client.ObjectKey{Name: "local"}, &g); err != nil {
		t.Fatal(err)
	}
	temporal, id := s.temporal(), wire.GitSyncID(wire.GitSyncRef{Name: g.Name, UID: string(g.UID)})
	var idle *workflowpb.WorkflowExecutionInfo
	eventually.Within(t, "an idle poll", 3*time.Minute, func() bool {
		run, err := temporal.DescribeWorkflow(t.Context(), id, "")
		if err != nil {
			return false
		}
		idle = run.RawResponse.WorkflowExecutionInfo
		pending := run.RawResponse.PendingActivities

		if len(pending) != 1 || pending[0].ActivityType.Name != wire.ActivityGitAwait || run.RawResponse.PendingWorkflowTask != nil {
			return false
		}

		// Each check starts with a heartbeat, so a second one means that a check has ended.
		polled := pending[0].LastHeartbeatTime.AsTime().Sub(pending[0].LastStartedTime.AsTime())

		return pending[0].Attempt == 1 && polled >= 2*g.PollInterval()
	})
	// A signal may extend or end the run at any time, so read the history only up to that moment.
	events := temporal.GetWorkflowHistory(t.Context(), id, idle.Execution.RunId, false, enumspb.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT)
	var last string
	for n := idle.HistoryLength; n > 0 && events.HasNext(); n-- {
		event, err := events.Next()
		if err != nil {
			t.Fatal(err)
		}
		last = event.GetActivityTaskScheduledEventAttributes().GetActivityType().GetName()
	}
	if last != wire.ActivityGitAwait {
		t.Error("the history has events after the poll was scheduled")
	}
}
