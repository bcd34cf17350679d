package addon

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/temporal"

	"example.com/fairlead/temporal/wire"
)

var (
	ref = wire.AddonRef{Name: "demo", UID: "u1"}
	now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
)

// typo is content that cannot be rendered.
const typo = "typo"

// fake implements the workflow's activities for one Addon, its source and a cluster.
type fake struct {
	mu    sync.Mutex
	claim wire.AddonClaim
	// content and hooks are what the source renders.
	content string
	hooks   []wire.AddonHook
	// live is the content in the cluster, and drifted counts the objects that differ from it.
	live    string
	drifted int
	// health is the health of the live objects.
	health wire.AddonHealth
	// blocked, adopts, mass and replace are returned in the preview.
	blocked, adopts, mass string
	replace               int32
	// retired means that the preview has postponed prunes.
	retired bool
	// holds is what holds back a plan.
	holds wire.AddonHolds
	// testFails is the failure of the chart's tests, if any.
	testFails string
	// removalFails is the failure of an uninstall's deletions, if any.
	removalFails string

	// requested is the plan of the last sync request.
	requested string

	calls []string
	// deployed lists the content that syncs have applied.
	deployed []string
	// statuses are the published phases and messages.
	statuses []string
	history  []wire.AddonSyncEnd
	hookRuns []wire.AddonHookRun
	// ran lists the run IDs of the hooks that were executed.
	ran      []string
	removed  bool
	released bool
	kept     string
	// signalsResult makes a SignalChanged arrive in the same workflow task as the next result of an activity.
	signalsResult atomic.Bool
	// fail, if set, is called before each activity. hook, if set, decides each hook's result.
	fail func(name string) error
	hook func(in wire.AddonHookInput) wire.AddonHookResult
	// slow, if set, blocks a hook.
	slow func(ctx context.Context, name string)
	// verify, if set, decides each result of the check of an upgrade.
	verify func(in wire.AddonVerifyInput) wire.AddonHealth
	// adjust, if set, changes each preview.
	adjust func(p *wire.AddonPreview)
	// heal, if set, changes the result of each heal.
	heal func(h *wire.AddonHealed)
	// lost is a plan that is missing from the set store.
	lost string
	// apply, if set, overrides the result of an apply by returning non-nil.
	apply func(in wire.AddonApplyInput) *wire.AddonApplied
}

func newFake() *fake {
	return &fake{
		claim:   wire.AddonClaim{Generation: 1, Inputs: "in1", HookTimeout: time.Minute, HealthTimeout: 5 * time.Minute, Hook: wire.AddonHold{Reason: wire.HookNone}},
		content: "v1", health: wire.AddonHealth{Status: wire.Healthy},
	}
}

func (o *fake) do(name string) error {
	o.mu.Lock()
	o.calls = append(o.calls, name)
	fail := o.fail
	o.mu.Unlock()
	if fail != nil {
		return fail(name)
	}
	return nil
}

// preview builds the preview, with readable strings as hashes.
func (o *fake) preview(pinned bool) wire.AddonPreview {
	st := o.claim.Stored
	content := o.content

	if pinned && st.Sync != nil {
		content = st.Sync.Hash
	} else if pinned {
		content = st.AppliedHash
	}

	p := wire.AddonPreview{
		Revision: "demo-" + content, Hash: content, Render: "render-" + content,
		Blocked: o.blocked, Adopts: o.adopts, Mass: o.mass, Health: o.health, Retired: o.retired,
	}

	if st.Sync != nil && st.Sync.RollbackTo > 0 && st.Rollback.Automatic {
		return o.previewRollback(st.Rollback)
	}
	if n := o.claim.RollbackRequest; n > 0 {
		p = o.previewRollback(wire.AddonRollback{Revision: n, SourceHash: content})
		p.Hooks = []wire.AddonHook{{Event: "post-rollback", Kind: "Job", Name: "seed", Works: true}}
		return p
	}
	p.Held = st.Rollback.SourceHash == content

	p.Lifecycle = o.lifecycle(content)
	if p.Lifecycle != "" {
		for _, h := range o.hooks {
			h.Event += p.Lifecycle
			p.Hooks = append(p.Hooks, h)
		}
	}
	switch {
	case o.live == "":
		p.Writes, p.Counts.Create = 4, 4
	case o.live != content || o.drifted > 0:
		p.Writes, p.Counts.Update, p.Counts.Unchanged = 1+o.drifted, int32(1+o.drifted)-o.replace, 3
		p.Counts.Replace = o.replace
	default:
		p.Counts.Unchanged = 4
		if st.Sets.Inventory == "before-"+content {
			p.Inventory = "exact-" + content
		}
	}
	if p.Writes > 0 || len(p.Hooks) > 0 || p.Blocked != "" {
		p.PlanHash = fmt.Sprintf("plan-%s-over-%s-%d", content, o.live, o.drifted)
		if p.Plan = "stored-" + p.PlanHash; p.Plan == o.lost {
			p.Plan += "-again"
		}
		p.Summary = fmt.Sprintf("%d objects", p.Writes)
		p.Inventory = "before-" + content
		p.Holds = o.holds
	}
	return p
}

func (o *fake) lifecycle(content string) string {
	switch st := o.claim.Stored; {
	case st.Sync != nil && st.Sync.Hash == content:
		return st.Sync.Lifecycle
	case !st.Adopted:
		return wire.LifecycleInstall
	case st.AppliedHash != content:
		return wire.LifecycleUpgrade
	}
	return ""
}

// previewRollback previews the return to content v1.
func (o *fake) previewRollback(r wire.AddonRollback) wire.AddonPreview {
	return wire.AddonPreview{
		Revision: "demo-v1", Hash: "v1", Render: "render-v1", Plan: "stored-rollback", PlanHash: "plan-rollback", Inventory: "before-v1",
		Writes: 1, Counts: wire.AddonCounts{Update: 1, Unchanged: 3}, Summary: "1 object", Lifecycle: wire.LifecycleRollback, Rollback: r,
	}
}

// registry is a worker or a test environment.
type registry interface {
	RegisterActivityWithOptions(fn any, options activity.RegisterOptions)
}

func (o *fake) register(env registry) {
	add := func(name string, fn any) {
		env.RegisterActivityWithOptions(fn, activity.RegisterOptions{Name: name})
	}
	add(wire.ActivityAddonClaim, func(context.Context, wire.AddonRef) (wire.AddonClaim, error) {
		err := o.do(wire.ActivityAddonClaim)
		o.mu.Lock()
		defer o.mu.Unlock()

		return o.claim, err
	})
	add(wire.ActivityWake, func(context.Context, wire.AddonRef) error { return o.do(wire.ActivityWake) })
	add(wire.ActivityAddonPreview, func(_ context.Context, in wire.AddonPreviewInput) (wire.AddonPreview, error) {
		if err := o.do(wire.ActivityAddonPreview); err != nil {
			return wire.AddonPreview{}, err
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		if in.Generation != o.claim.Generation {
			return wire.AddonPreview{}, failure(wire.FailureSuperseded)
		}

		p := o.preview(in.Pinned)
		if p.Hash == typo {
			return p, failure(wire.FailurePermanent)
		}

		if o.adjust != nil {
			o.adjust(&p)
		}

		return p, nil
	})
	add(wire.ActivityAddonPublish, o.publish)
	add(wire.ActivityAddonApply, o.applied)
	add(wire.ActivityAddonHeal, func(_ context.Context, in wire.AddonDrift) (wire.AddonHealed, error) {
		healed := wire.AddonHealed{Summary: in.Objects[0], Inventory: "healed", Health: wire.AddonHealth{Status: wire.Healthy}}
		if o.heal != nil {
			o.heal(&healed)
		}

		return healed, o.do(wire.ActivityAddonHeal)
	})
	add(wire.ActivityAddonHold, func(_ context.Context, was wire.AddonHolds) (any, error) {
		err := o.do(wire.ActivityAddonHold)
		o.mu.Lock()
		defer o.mu.Unlock()

		was.WaitingSince = time.Time{}
		if o.holds == was || (was.Hook.Reason != "" && was.Hook == o.claim.Hook) {
			return wire.StillWaiting{For: "the hold", After: 200 * time.Millisecond}, err
		}

		return o.holds, err
	})
	add(wire.ActivityAddonHook, o.runHook)
	add(wire.ActivityAddonCleanUpHooks, func(ctx context.Context, in wire.AddonCleanUpHooksInput) error {
		if in.Stalled {
			o.mu.Lock()
			o.claim.Hook.Reason = wire.HookNone
			o.mu.Unlock()

			return o.do(deletedStalled)
		}

		if o.slow != nil {
			o.slow(ctx, wire.ActivityAddonCleanUpHooks)
		}

		return o.do(wire.ActivityAddonCleanUpHooks)
	})
	add(wire.ActivityAddonEject, func(context.Context, wire.AddonRef) error { return o.do(wire.ActivityAddonEject) })
	add(wire.ActivityAddonVerify, func(ctx context.Context, in wire.AddonVerifyInput) (wire.AddonHealth, error) {
		err := o.do(wire.ActivityAddonVerify)
		if o.slow != nil {
			o.slow(ctx, wire.ActivityAddonVerify)
		}

		o.mu.Lock()
		defer o.mu.Unlock()

		if o.verify != nil {
			return o.verify(in), err
		}

		return o.health, err
	})
	add(wire.ActivityAddonTest, func(context.Context, wire.AddonTestInput) (wire.AddonTested, error) {
		err := o.do(wire.ActivityAddonTest)
		o.mu.Lock()
		defer o.mu.Unlock()
		return wire.AddonTested{Ran: []wire.AddonHookRun{{Event: "test", Kind: "Pod", Name: "check", At: now}}, Failed: o.testFails}, err
	})
	add(wire.ActivityAddonAwaitHealth, func(context.Context, wire.AddonAwaitHealthInput) (wire.AddonHealth, error) {
		o.mu.Lock()
		defer o.mu.Unlock()

		return o.health, nil
	})
	add(wire.ActivityAddonRemove, func(context.Context, wire.AddonRemoveInput) (wire.AddonRemoved, error) {
		if err := o.do(wire.ActivityAddonRemove); err != nil {
			return wire.AddonRemoved{}, err
		}
		o.mu.Lock()
		defer o.mu.Unlock()

		if o.removalFails != "" {
			return wire.AddonRemoved{Failed: o.removalFails}, nil
		}

		o.removed, o.live = true, ""

		return wire.AddonRemoved{Deleted: 3, Retained: "Namespace demo"}, nil
	})
	add(wire.ActivityAddonRelease, func(_ context.Context, in wire.AddonReleaseInput) error {
		o.mu.Lock()
		o.released = true
		o.kept = in.Retained
		o.mu.Unlock()
		return o.do(wire.ActivityAddonRelease)
	})
	add(wire.ActivityAddonRequestSync, func(_ context.Context, in wire.SyncInput) error {
		err := o.do(wire.ActivityAddonRequestSync)

		if in.Refusal != "" {
			return failure(wire.FailurePermanent)
		}

		o.mu.Lock()
		defer o.mu.Unlock()
		if in.Plan == "" {
			in.Plan = o.claim.Stored.PlanHash
		}

		o.requested = in.Plan

		if in.Plan == wire.NoPlan {
			o.claim.Inputs += " refreshed"
		} else {
			o.approve(in.Plan, in.Who)
		}

		return err
	})
}

// expectApprovedBy checks that the only sync has applied the content once, with that approver.
func (o *fake) expectApprovedBy(t *testing.T, who string) {
	t.Helper()

	if len(o.history) != 1 || o.history[0].Approver.Name != who || len(o.deployed) != 1 {
		t.Errorf("the history is %+v after the applies %v, want one sync that %s approved", o.history, o.deployed, who)
	}
}

func (o *fake) approve(plan, who string) {
	o.claim.Approve, o.claim.Approver = plan, wire.Approver{Name: who}
	o.claim.Generation++
	o.claim.Inputs = fmt.Sprintf("in%d", o.claim.Generation)
}

func (o *fake) publish(ctx context.Context, in wire.AddonPublishInput) error {
	if err := o.do(wire.ActivityAddonPublish); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if cmp.Equal(in.Status, o.claim.Stored) { // a repeated attempt
		return nil
	}
	if in.Status.Sequence != o.claim.Stored.Sequence+1 {
		return failure(wire.FailureSuperseded)
	}
	o.claim.Stored, o.statuses = in.Status, append(o.statuses, in.Status.Phase+": "+in.Status.Message)

	if info := activity.GetInfo(ctx); wire.IsOperation(info.WorkflowType.Name) {
		o.claim.Operation = info.WorkflowExecution.ID
	}

	o.hookRuns = append(o.hookRuns, in.Ran...)
	if in.Ended != nil {
		o.history = append(o.history, *in.Ended)
		if in.Status.Sync == nil {
			o.claim.RollbackRequest = 0
		}
	}
	return nil
}

func (o *fake) applied(_ context.Context, in wire.AddonApplyInput) (wire.AddonApplied, error) {
	if err := o.do(wire.ActivityAddonApply + "/" + in.Part); err != nil {
		return wire.AddonApplied{}, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if in.Plan == o.lost {
		return wire.AddonApplied{}, failure(wire.FailureLost)
	}
	if o.apply != nil {
		if a := o.apply(in); a != nil {
			return *a, nil
		}
	}
	if in.Part == wire.PartEarly {
		return wire.AddonApplied{Written: 1}, nil
	}
	if in.Plan == "stored-rollback" {
		o.live, o.health = "v1", wire.AddonHealth{Status: wire.Healthy}
		return wire.AddonApplied{Inventory: "exact-v1", Written: 1, Health: o.health}, nil
	}

	o.live = strings.Split(in.Plan, "-")[2]
	o.drifted = 0
	o.deployed = append(o.deployed, o.live)

	return wire.AddonApplied{Inventory: "exact-" + o.live, Written: 4, Health: o.health}, nil
}

func (o *fake) runHook(ctx context.Context, in wire.AddonHookInput) (wire.AddonHookResult, error) {
	name := fmt.Sprintf("%s/%s/%d", wire.ActivityAddonHook, in.Event, in.Number)
	if err := o.do(name); err != nil {
		return wire.AddonHookResult{}, err
	}
	if o.slow != nil {
		o.slow(ctx, name)
		if ctx.Err() != nil {
			return wire.AddonHookResult{}, ctx.Err()
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ran = append(o.ran, in.Run)
	if o.hook != nil {
		return o.hook(in), nil
	}
	return wire.AddonHookResult{}, nil
}

func failure(kind string) error {
	return temporal.NewApplicationErrorWithOptions("why: "+kind, kind, temporal.ApplicationErrorOptions{NonRetryable: true})
}

func retryableFailure(kind string) error {
	return temporal.NewApplicationErrorWithOptions("why: "+kind, kind, temporal.ApplicationErrorOptions{NextRetryDelay: 200 * time.Millisecond})
}

var jobs = []wire.AddonHook{
	{Event: "pre-", Kind: "ServiceAccount", Name: "worker"},
	{Event: "pre-", Kind: "Job", Name: "migrate", Works: true},
	{Event: "pre-", Kind: "Job", Name: "check", Works: true},
	{Event: "post-", Kind: "Job", Name: "seed", Works: true},
	{Event: "post-", Kind: "Job", Name: "greet", Works: true},
}
