package workflows_test

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/temporal/historytest"
	"example.com/fairlead/temporal/wire"
	"example.com/fairlead/workflows/gitsync"
)

var gitSyncRecordings = historytest.Recordings{Dir: "testdata/gitsync", Register: func(w worker.WorkflowRegistry) {
	w.RegisterWorkflowWithOptions(gitsync.Workflow, workflow.RegisterOptions{Name: wire.WorkflowGitSync})
}}

func TestReplayGitSync(t *testing.T) { gitSyncRecordings.ReplayAll(t) }

// TestRecordGitSync runs the sync of a commit and a failed fetch on a real server, checks the summaries in the
// histories, and replays them. With -record, it also saves the histories.
func TestRecordGitSync(t *testing.T) {
	c := localtest.TemporalClient(t, func(o *client.Options) { o.Identity = "recorder" })
	p := &historytest.Player{T: t, Client: c, Name: "commit"}
	fetches, polls := make(chan wire.GitSyncReport), make(chan error)
	w := worker.New(c, p.Name, worker.Options{DeadlockDetectionTimeout: time.Minute})
	gitSyncRecordings.Register(w)
	w.RegisterActivityWithOptions(func(context.Context, wire.GitSyncRef) (wire.GitSyncReport, error) {
		r := <-fetches
		if r.Reason == "FetchFailed" {
			return r, temporal.NewNonRetryableApplicationError("FetchFailed: authentication required", wire.FailureTransient, nil)
		}
		return r, nil
	}, activity.RegisterOptions{Name: wire.ActivityGitFetch})
	w.RegisterActivityWithOptions(func(_ context.Context, _ wire.GitSyncRef, commit string) (wire.GitSyncReport, error) {
		return wire.GitSyncReport{Commit: commit, Reason: "Synced", Message: "Addons match main", PollAfter: time.Minute}, nil
	}, activity.RegisterOptions{Name: wire.ActivityGitApply})
	w.RegisterActivityWithOptions(func(context.Context, wire.GitSyncRef, time.Duration) error { return <-polls },
		activity.RegisterOptions{Name: wire.ActivityGitAwait})
	if err := w.Start(); err != nil {
		t.Fatal(err)
	}
	defer w.Stop()

	p.Start(wire.WorkflowGitSync, wire.GitSyncRef{Name: "main", UID: "uid"})
	fetches <- wire.GitSyncReport{
		Commit: "0123456789", Pending: true,
		Update: wire.Names{Count: 7, Names: []string{"a", "b", "c", "d", "e", "f", "g"}}, Uninstall: wire.Names{Count: 1, Names: []string{"old"}},
	}
	polls <- nil
	fetches <- wire.GitSyncReport{Reason: "FetchFailed"}
	polls <- temporal.NewApplicationErrorWithOptions("not yet", wire.FailureNotYet, temporal.ApplicationErrorOptions{NextRetryDelay: time.Hour})
	p.Signal(wire.SignalChanged, nil)
	fetches <- wire.GitSyncReport{Gone: true}
	p.Ended()

	const fetch = "fetch and compare main"
	if diff := cmp.Diff([][]string{
		{fetch, "commit 0123456: uninstall old; update a, b, c, d, e and 2 more", "poll while Synced: Addons match main"},
		{fetch, "poll while failing: FetchFailed: authentication required"},
		{fetch},
	}, p.Summaries()); diff != "" {
		t.Errorf("summaries (-want +got):\n%s", diff)
	}
	p.Keep(gitSyncRecordings, gitsync.Version, *record)
}
