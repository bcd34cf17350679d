package addon

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.temporal.io/sdk/activity"

	"example.com/fairlead/deploy/local/localtest"
	"example.com/fairlead/internal/pkg/testutil/eventually"
	"example.com/fairlead/temporal/wire"
)

// wantOperations has the operations of the scenarios. Any other scenario has one completed sync.
var wantOperations = map[string]string{
	"postsync-hook-after-a-missed-deadline": "sync Failed, sync Completed",

	"synced-healed-released":              "sync Completed, sync Completed",
	"hooks":                               "sync Completed, sync Completed",
	"hook-failed-and-mended":              "sync Failed, sync Completed",
	"deletion-during-a-hook":              "sync Canceled",
	"reviewed-by-hash-update-and-signal":  "sync Completed, sync Completed",
	"uninstall-waits-for-a-dependent":     "sync Completed, uninstall Completed",
	"failed-and-source-moved":             "sync Failed, sync Completed",
	"unhealthy-upgrade-rolled-back":       "sync Completed, sync Failed, rollback Completed, sync Completed",
	"tested-failed-and-rolled-back":       "sync Failed, sync Completed, sync Failed, rollback Completed",
	"requested-rollback-failed":           "sync Completed, rollback Failed",
	"uninstalled":                         "sync Completed, uninstall Completed",
	"uninstall-stopped-and-called-off":    "sync Completed, uninstall Failed",
	"retries-share-an-operation":          "sync Failed, sync Completed",
	"retries-end-with-a-new-revision":     "sync Failed, sync Failed, sync Failed",
	"terminated-after-a-failed-hook":      "sync Terminated",
	"operation-canceled":                  "sync Canceled, sync Completed",
	"operation-terminated":                "sync Terminated, sync Completed",
	"parent-terminated":                   "sync Canceled, sync Completed",
	"parent-canceled":                     "sync Canceled, sync Completed",
	"suspended-during-a-hook":             "sync Canceled",
	"change-without-a-plan":               "sync Completed, sync Failed, sync Completed",
	"fix-approved-during-the-health-wait": "sync Completed, sync Canceled, sync Completed",
	"idle-edit-during-the-health-wait":    "sync Completed, sync Canceled, sync Failed, rollback Completed",
	"fix-replaces-a-stalled-hook":         "sync Canceled, sync Completed",
	"overtaken-before-its-tests":          "sync Canceled, sync Completed",
	"successor-is-previewed-once":         "sync Canceled, sync Completed",
}

var operationScenarios = map[string]func(p *player){
	"retries-share-an-operation": func(p *player) {
		p.failApplies(4)
		localtest.ExpectOperations(p.T, p.Client, p.Name, "sync Failed, sync Running")
		eventually.Until(p.T, "the parent's search attribute is Error", func() bool {
			d, err := p.Client.DescribeWorkflow(p.T.Context(), p.Name, "")
			p.must(err)

			phase, _ := d.TypedSearchAttributes.GetKeyword(wire.KeyAddonPhase)

			return phase == wire.AddonError
		})

		p.Signal(wire.SignalChanged, wire.AddonDrift{Objects: []string{"ConfigMap a"}})
		p.until("a heal between the retries", func(o *fake) bool { return len(o.history) == 2 })
		p.moveSource(func(o *fake) { o.apply = nil })
		p.awaitPhase(wire.AddonSynced)
	},
	"retries-end-with-a-new-revision": func(p *player) {
		p.failApplies(2)
		p.moveSource(func(o *fake) { o.content = "v2" })
	},
	"change-without-a-plan": func(p *player) {
		p.start()
		p.awaitPhase(wire.AddonSynced)
		p.Idle()
		p.change(func(o *fake) { o.fail = unplannable("v2") })
		p.awaitPhase(wire.AddonError)
		p.until("the status names the operation", func(o *fake) bool { return o.claim.Operation == p.operationID(wire.WorkflowAddonSync, 2) })
		p.Idle()

		p.mu.Lock()
		p.fail = nil
		p.content = "v2"
		p.mu.Unlock()
		p.Signal(wire.SignalSync, nil)
		p.awaitPhase(wire.AddonSynced)
	},
	"refreshed-during-the-preview": func(p *player) {
		var once sync.Once

		hookMayEnd := make(chan struct{})
		p.hooks = jobs
		p.fail = func(name string) error {
			if name == previewed {
				once.Do(func() {
					p.mu.Lock()
					p.claim.Inputs = "refreshed"
					p.claim.ResourceVersion = "7"
					p.mu.Unlock()
					p.Signal(wire.SignalChanged, nil)
				})
			}

			return nil
		}
		p.slow = func(_ context.Context, name string) {
			if name == hooked+"pre-install/2" {
				<-hookMayEnd
			}
		}

		p.start()
		p.until("the running sync shows the refresh", func(o *fake) bool {
			return o.claim.Stored.ObservedInputs == "refreshed" && o.claim.Stored.ObservedResourceVersion == "7"
		})
		close(hookMayEnd)
		p.awaitPhase(wire.AddonSynced)
	},
	"successor-is-previewed-once": func(p *player) {
		p.health.Status = "Progressing"
		p.start()
		p.awaitPhase(wire.AddonSynced)
		p.Idle()

		p.change(func(o *fake) {
			o.calls = nil
			o.content = "v2"
			o.health.Status = wire.Healthy
		})
		p.until("the successor is applied", func(o *fake) bool { return o.claim.Stored.AppliedHash == "v2" })
		p.Idle()

		p.mu.Lock()
		defer p.mu.Unlock()

		if previews := slices.DeleteFunc(slices.Clone(p.calls), func(name string) bool { return name != previewed }); len(previews) != 1 {
			p.T.Errorf("calls = %q, want one preview", p.calls)
		}
	},
	"tests-wait-for-health": func(p *player) {
		p.claim.Test = true
		p.health.Status = "Progressing"
		p.start()
		p.awaitPhase(wire.AddonSynced)
		p.Idle()
		localtest.ExpectOperations(p.T, p.Client, p.Name, "sync Running")

		p.mu.Lock()
		p.health.Status = wire.Healthy
		p.mu.Unlock()
		p.Signal(wire.SignalChanged, wire.AddonDrift{Health: true})
		p.until("the tests", func(o *fake) bool { return o.claim.Stored.Tests.Result == wire.TestsPassed })
	},
	"terminated-after-a-failed-hook": func(p *player) {
		p.hooks = jobs
		p.hook = func(wire.AddonHookInput) wire.AddonHookResult { return wire.AddonHookResult{Failed: "no"} }
		p.slow = func(ctx context.Context, name string) {
			if name == wire.ActivityAddonCleanUpHooks {
				p.must(p.Client.TerminateWorkflow(ctx, activity.GetInfo(ctx).WorkflowExecution.ID, "", "test"))
			}
		}

		p.start()
		p.awaitPhase(wire.AddonError)
		p.until("the status counts the failed run", func(o *fake) bool { return o.claim.Stored.Sync.Attempt == 1 })
	},
	"operation-canceled": func(p *player) {
		p.must(p.Client.CancelWorkflow(p.T.Context(), p.startSlowHook(), ""))
		p.resumeOperation("canceled")
	},
	"operation-terminated": func(p *player) {
		p.must(p.Client.TerminateWorkflow(p.T.Context(), p.startSlowHook(), "", "test"))
		p.resumeOperation("terminated")
	},
	"parent-terminated": func(p *player) {
		p.startSlowHook()
		p.must(p.Client.TerminateWorkflow(p.T.Context(), p.Name, "", "test"))
		p.restartParent()
	},
	"parent-canceled": func(p *player) {
		p.startSlowHook()
		p.must(p.Client.CancelWorkflow(p.T.Context(), p.Name, ""))
		p.restartParent()
	},
	"suspended-during-a-hook": func(p *player) {
		p.startSlowHook()
		p.change(func(o *fake) { o.claim.Suspended = true })
		p.awaitPhase(wire.AddonSuspended)
	},
}

func TestOperationSaysWhatWhyAndWho(t *testing.T) {
	s := State{Stored: wire.AddonStatus{Adopted: true}}
	c := wire.AddonClaim{Approve: "abc", Approver: wire.Approver{Name: "![x](y)|\nz"}}
	p := &wire.AddonPreview{
		Hash: "v2", Previous: "demo-1", Revision: "demo-2", PlanHash: "abc", Counts: wire.AddonCounts{Update: 2}, Cause: "commit 1234 by ann: Upgrade",
	}
	want := `- **Add-on:** demo
- **trigger:** commit 1234 by ann: Upgrade
- **approver:** !\[x\](y)\| z (unverified)
- **from:** demo-1
- **to:** demo-2
- **objects:** 0 to create, 2 to update, 0 to replace, 0 to prune, 0 unchanged
- **plan:** abc
`

	if diff := cmp.Diff(want, newOperation(&s, ref, c, job{Kind: jobApply, Plan: p}).Facts.Markdown()); diff != "" {
		t.Errorf("details (-want +got):\n%s", diff)
	}
}

func TestResumedSyncNamesItsPredecessor(t *testing.T) {
	begun := &wire.AddonSync{Hash: "v2"}
	s := State{Stored: wire.AddonStatus{Adopted: true, Sync: begun}, Sync: begun}
	facts := newOperation(&s, ref, wire.AddonClaim{Operation: "addon/demo/sync/1"}, job{Kind: jobApply, Plan: &wire.AddonPreview{Hash: "v2"}}).Facts

	for _, want := range []string{"trigger: an unfinished sync resumes", "follows: addon/demo/sync/1"} {
		if !slices.Contains(facts, want) {
			t.Errorf("facts = %q, want %q among them", facts, want)
		}
	}
}

// failApplies starts the workflow, and returns when its sync has failed n times.
func (p *player) failApplies(n int) {
	attempts := 0
	p.apply = func(wire.AddonApplyInput) *wire.AddonApplied {
		attempts++

		return &wire.AddonApplied{Failed: "a webhook refuses"}
	}
	p.start()

	for i := range n {
		if i > 0 {
			p.Signal(wire.SignalMoved, nil)
		}

		p.until("a failure", func(o *fake) bool { return attempts > i && o.claim.Stored.Phase == wire.AddonError })
		p.Idle()
	}
}

func (p *player) moveSource(how func(o *fake)) {
	p.mu.Lock()
	how(p.fake)
	p.mu.Unlock()
	p.Signal(wire.SignalMoved, nil)
}

// startSlowHook starts a sync whose second Job runs until it is canceled, and returns the sync's ID once it does.
func (p *player) startSlowHook() string {
	running := p.blockOnce(hooked + "pre-install/2")
	p.hooks = jobs
	p.start()
	<-running

	return p.operationID(wire.WorkflowAddonSync, 1)
}

func (p *player) resumeOperation(how string) {
	id := p.operationID(wire.WorkflowAddonSync, 1)
	p.until("the status says what happens next", func(o *fake) bool {
		return strings.Contains(o.claim.Stored.Message, id+" was "+how+" in Temporal; the work resumes") &&
			o.history[0].Outcome == wire.OutcomeStopped && o.history[0].Operation == id
	})
	p.Idle()
	p.Signal(wire.SignalMoved, nil)
	p.awaitJobsOnce()
}

// restartParent starts the workflow again once its child has asked for that.
func (p *player) restartParent() {
	p.until("the child's request", func(o *fake) bool { return slices.Contains(o.calls, wire.ActivityWake) })
	p.start()
	p.awaitJobsOnce()
}

func (p *player) awaitJobsOnce() {
	p.awaitPhase(wire.AddonSynced)
	p.until("one run of each Job", func(o *fake) bool {
		return len(slices.DeleteFunc(slices.Clone(o.ran), func(run string) bool { return strings.Contains(run, "/pre-install/0/") })) == len(jobs)-1
	})
}

func (p *player) must(err error) {
	p.T.Helper()

	if err != nil {
		p.T.Fatal(err)
	}
}

func TestStatusNamesARunOfTheTests(t *testing.T) {
	o := newFake()
	state := o.runOnce(t, nil, nil)

	var during string

	o.claim.Test = true
	o.fail = func(name string) error {
		if name == wire.ActivityAddonTest {
			during = o.claim.Operation
		}

		return nil
	}
	o.runOnce(t, state, wake)

	if wire.OperationNumber(during) != 2 {
		t.Errorf("status.operation = %q during the tests, want the second operation", during)
	}
}
