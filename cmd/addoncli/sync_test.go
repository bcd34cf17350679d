package addoncli_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrlclient "sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	api "example.com/fairlead/api/client"
)

const approvedOutput = "approved plan " + planHash + " of add-on demo (1 to create, 1 to prune)\n"

func TestSyncApprovesThePlanWhoseHashItPrints(t *testing.T) {
	for name, args := range map[string][]string{
		"the pending plan by default": nil, "a full hash": {"--plan", planHash},
		"a hash prefix": {"--plan", planHash[:8]}, "a hash as history prints it": {"--plan", planHash[:12] + "…"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t, addon("demo", withPendingPlan))
			if got := s.mustRun(append([]string{"sync", "demo"}, args...)...); got != approvedOutput {
				t.Errorf("stdout is %q", got)
			}
			if diff := cmp.Diff([]string{`POST /v1/addons/demo/sync {"plan":"` + planHash + `"}`}, s.mutations); diff != "" {
				t.Errorf("asked (-want +got):\n%s", diff)
			}
		})
	}
	t.Run("refuses a different plan", func(t *testing.T) {
		s := newShell(t, addon("demo", withPendingPlan))
		for _, other := range []string{strings.Repeat("a", len(planHash)), "aaaaaaaaaaaa", planHash[1:10]} {
			s.mustFail("the pending plan is "+planHash, "sync", "demo", "--plan", other)
		}
		s.mustFail("the pending plan is "+planHash, "sync", "demo", "--plan", planHash[:7])
		if len(s.mutations) != 1 { // only a full hash is sent to the API
			t.Errorf("asked %v", s.mutations)
		}
	})
	t.Run("fails without a pending plan", func(t *testing.T) {
		s := newShell(t, addon("demo"))
		s.mustFail("add-on demo has no pending plan: it is Synced: all is well", "sync", "demo", "--plan", planHash[:12])
	})
	t.Run("does nothing if in sync", func(t *testing.T) {
		s := newShell(t, addon("demo"))
		if got := s.mustRun("sync", "demo", "--wait"); got != "add-on demo is already in sync, and nothing has changed\n" || len(s.mutations) > 0 {
			t.Errorf("stdout is %q, and asked %v", got, s.mutations)
		}
	})
	t.Run("does nothing if in sync but unhealthy", func(t *testing.T) {
		s := newShell(t, addon("demo", progressing))
		if got := s.mustRun("sync", "demo", "--wait"); got != "add-on demo is already in sync, and nothing has changed; Progressing: pod web-1 waits for its image\n" {
			t.Errorf("stdout is %q", got)
		}
	})
}

// progressing marks the add-on's objects as not ready yet.
func progressing(a *addons.Addon) {
	a.Status.Health = &addons.Health{Status: addons.HealthProgressing, Message: "pod web-1 waits for its image"}
}

// retryScheduled sets the time of the next sync attempt.
func retryScheduled(a *addons.Addon) {
	a.Status.NextTry = &metav1.Time{Time: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}
}

// becomes returns an edit that sets the next status.
func becomes(phase addons.Phase, message string, edits ...func(*addons.Addon)) func(*addons.Addon) {
	return func(a *addons.Addon) {
		a.Status.Phase, a.Status.Message = phase, message
		for _, edit := range edits {
			edit(a)
		}
	}
}

// unobserved makes the status describe an earlier generation.
func unobserved(a *addons.Addon) { a.Status.ObservedGeneration = 1 }

func withoutPlan(a *addons.Addon) { a.Status.Plan = nil }

func syncEnded(outcome addons.Outcome, message string) func(*addons.Addon) {
	return func(a *addons.Addon) {
		a.Status.History = append(a.Status.History, addons.HistoryEntry{PlanHash: planHash, At: metav1.NewTime(start), Outcome: outcome, Message: message})
	}
}

func TestWaitFollowsTheSync(t *testing.T) {
	other := func(a *addons.Addon) { a.Status.Plan.Hash = "bbbbbbbbbbbbbbbbbbbb" }
	held := func(reason addons.HoldReason) func(*addons.Addon) {
		return func(a *addons.Addon) { a.Status.Hold = &addons.Hold{Reason: reason} }
	}
	for name, test := range map[string]struct {
		then   []func(*addons.Addon)
		stderr string
		// fails is the expected error, or empty for success.
		fails string
	}{
		"until it succeeds": {
			then: []func(*addons.Addon){
				becomes(addons.PhaseSyncing, "1 of 2 objects"), becomes(addons.PhaseSyncing, "1 of 2 objects"), becomes(addons.PhaseSyncing, "hook check runs"),
				becomes(addons.PhaseSynced, "done", withoutPlan, syncEnded(addons.OutcomeSucceeded, "")),
			},
			stderr: "Syncing: 1 of 2 objects\nSyncing: hook check runs\nSynced: done\n",
		},
		"ignoring an outdated status": {
			then:   []func(*addons.Addon){becomes(addons.PhaseError, "of yesterday", unobserved), becomes(addons.PhaseSynced, "done", withoutPlan)},
			stderr: "Synced: done\n",
		},
		"ignoring the status from before the approval": {
			then:   []func(*addons.Addon){becomes(addons.PhaseOutOfSync, "2 changes wait"), becomes(addons.PhaseSyncing, "on"), becomes(addons.PhaseSynced, "done", withoutPlan, progressing)},
			stderr: "Syncing: on\nSynced: done; Progressing: pod web-1 waits for its image\n",
		},
		"while it waits for dependencies": {
			then:   []func(*addons.Addon){becomes(addons.PhasePending, "waits for base"), becomes(addons.PhaseSynced, "done", withoutPlan)},
			stderr: "Pending: waits for base\nSynced: done\n",
		},
		"until it fails": {
			then:   []func(*addons.Addon){becomes(addons.PhaseError, "hook check failed", retryScheduled)},
			stderr: "Error: hook check failed; next try at 2026-03-01 12:00:00Z\n",
			fails:  "add-on demo is Error: hook check failed",
		},
		"until it stops": {
			then:   []func(*addons.Addon){becomes(addons.PhaseSyncing, "on"), becomes(addons.PhaseOutOfSync, "look again", syncEnded(addons.OutcomeStopped, "Deployment ui moved"))},
			stderr: "Syncing: on\nOutOfSync: look again\n",
			fails:  "the sync of add-on demo stopped: Deployment ui moved",
		},
		"until a different plan is pending": {
			then:   []func(*addons.Addon){becomes(addons.PhaseOutOfSync, "3 changes wait", other)},
			stderr: "OutOfSync: 3 changes wait\n",
			fails:  "a different plan is pending, bbbbbbbbbbbbbbbbbbbb: review it with fairlead addon diff demo",
		},
		"until a different plan waits for a followed cluster": {
			then:   []func(*addons.Addon){becomes(addons.PhasePending, "soaking", other, held(addons.HoldFollow))},
			stderr: "Pending: soaking\n",
			fails:  "a different plan is pending, bbbbbbbbbbbbbbbbbbbb",
		},
		"until it waits for a window": {
			then:   []func(*addons.Addon){becomes(addons.PhasePending, "closed", held(addons.HoldWindow))},
			stderr: "Pending: closed\n",
		},
		"until it is blocked": {
			then:   []func(*addons.Addon){becomes(addons.PhaseBlocked, "it is Helm's")},
			stderr: "Blocked: it is Helm's\n",
			fails:  "is Blocked: it is Helm's",
		},
		"until it is suspended": {
			then:   []func(*addons.Addon){becomes(addons.PhaseSuspended, "")},
			stderr: "Suspended\n",
			fails:  "add-on demo is Suspended",
		},
		"until it is recreated": {
			then:   []func(*addons.Addon){becomes(addons.PhaseSynced, "", func(a *addons.Addon) { a.UID = "another" })},
			stderr: "Synced\n",
			fails:  "was deleted and recreated",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t, addon("demo", withPendingPlan, syncEnded(addons.OutcomeStopped, "of yesterday")))
			s.statusEdits = test.then
			if test.fails == "" {
				s.mustRun("sync", "demo", "--wait")
			} else {
				s.mustFail(test.fails, "sync", "demo", "--wait")
			}
			if diff := cmp.Diff(approvedOutput, s.out.String()); diff != "" {
				t.Errorf("printed (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(test.stderr, s.err.String()); diff != "" {
				t.Errorf("stderr (-want +got):\n%s", diff)
			}
		})
	}
	t.Run("until the timeout", func(t *testing.T) {
		s := newShell(t, addon("demo", withPendingPlan))
		s.mustFail("the sync did not finish within 20ms and is still running; see fairlead addon history demo", "sync", "demo", "--wait", "--timeout", "20ms")
	})
}

func manyObjects(a *addons.Addon) {
	for _, kind := range []string{"Deployment", "Service", "PersistentVolumeClaim", "Namespace", "PersistentVolumeClaim"} {
		a.Status.Objects = append(a.Status.Objects, addons.ObjectRef{Version: "v1", Kind: kind, Name: "n"})
	}
	a.Status.ObjectsTotal, a.Finalizers = 5, []string{addons.Finalizer}
}

func (worker) PlanUninstall(context.Context, string) ([]api.PlanItem, error) {
	return []api.PlanItem{
		{Object: api.Object{Kind: "Service", Namespace: "shop", Name: "db"}, Action: "prune", Note: "in add-on db"},
		{Object: api.Object{Kind: "Namespace", Name: "shop"}, Action: "keep", Note: "a Namespace is never pruned"},
		{Object: api.Object{Group: "apps", Kind: "Deployment", Namespace: "shop", Name: "web"}, Action: "prune"},
	}, nil
}

func TestUninstall(t *testing.T) {
	const (
		deleteSummary = "add-on demo will be deleted with 2 of its 3 objects\n  delete  Service shop/db: in add-on db\n  delete  Deployment.apps shop/web\n  retain  Namespace shop: a Namespace is never pruned\n"
		keepSummary   = "add-on demo will be deleted; its objects (5) keep running unmanaged\n"
		prompt        = "Continue? [y/N] "
		uninstalling  = "add-on demo is being uninstalled; fairlead addon list shows it until it is gone\n"
		uninstall     = "DELETE /v1/addons/demo?allClusters=false&uninstall=true&digest=0fe11f518bd6.f9619453820f"
	)
	for name, test := range map[string]struct {
		args    []string
		in      string
		prints  string
		fails   string
		request string
	}{
		"confirmed":              {in: "y\n", prints: deleteSummary + prompt + uninstalling, request: uninstall},
		"declined":               {in: "n\n", prints: deleteSummary + prompt, fails: "canceled"},
		"empty answer":           {in: "\n", prints: deleteSummary + prompt, fails: "canceled"},
		"the terminal is closed": {in: "", prints: deleteSummary + prompt, fails: "canceled"},
		"with --yes":             {args: []string{"--yes"}, prints: deleteSummary + uninstalling, request: uninstall},
		"with --dry-run --yes":   {args: []string{"--dry-run", "--yes"}, prints: deleteSummary},
		"with --keep-objects":    {args: []string{"--keep-objects"}, in: "yes\n", prints: keepSummary + prompt + "add-on demo is being deleted; its objects keep running\n", request: "DELETE /v1/addons/demo?uninstall=false"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t, addon("demo", manyObjects))
			s.terminal, s.in = true, test.in
			err := s.run(append([]string{"uninstall", "demo"}, test.args...)...)
			if test.fails == "" && err != nil || test.fails != "" && (err == nil || !strings.Contains(err.Error(), test.fails)) {
				t.Errorf("error = %v, want %q", err, test.fails)
			}
			if diff := cmp.Diff(test.prints, s.out.String()); diff != "" {
				t.Errorf("printed (-want +got):\n%s", diff)
			}
			if got := strings.Join(s.mutations, ", "); got != test.request {
				t.Errorf("asked %q, want %q", got, test.request)
			}
		})
	}

	t.Run("a dry run needs no terminal", func(t *testing.T) {
		s := newShell(t, addon("demo", manyObjects))

		err := s.run("uninstall", "demo", "--dry-run")
		if err != nil || s.out.String() != deleteSummary || len(s.mutations) > 0 {
			t.Errorf("printed %q with error %v and the requests %v, want only the list", s.out.String(), err, s.mutations)
		}
	})
	t.Run("defined in git", func(t *testing.T) {
		s := newShell(t, addon("demo", func(a *addons.Addon) {
			a.Labels = map[string]string{addons.LabelGitOps: "true"}
			a.Annotations = map[string]string{addons.AnnotationSource: "addons/demo.yaml@1234"}
		}))
		s.mustFail("addons/demo.yaml@1234", "uninstall", "demo", "--yes")
	})
}

func TestSyncRetriesAFailureWithoutAPlan(t *testing.T) {
	s := newShell(t, addon("demo", becomes(addons.PhaseError, "503", withoutPlan, retryScheduled)))

	// The retry fails again.
	s.mustFail("is Error: 503", "sync", "demo")

	var a addons.Addon
	if err := s.cluster.Get(t.Context(), ctrlclient.ObjectKey{Name: "demo"}, &a); err != nil {
		t.Fatal(err)
	}

	if a.Annotations[addons.AnnotationRefresh] == "" || a.Spec.Approve != "" || a.Spec.SyncRequest != 0 {
		t.Errorf("the annotations are %v and the spec is %+v, want a refresh and no approval", a.Annotations, a.Spec)
	}
}
