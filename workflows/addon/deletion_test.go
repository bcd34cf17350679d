package addon

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.temporal.io/sdk/testsuite"

	"example.com/fairlead/temporal/wire"
)

func TestUninstall(t *testing.T) {
	synced := func() (*fake, *State) {
		o := newFake()
		state := o.runOnce(t, nil, nil)
		o.claim.Deleting, o.claim.Inputs = true, "in2"
		return o, state
	}
	hooks := []wire.AddonHook{
		{Event: "pre-delete", Kind: "Job", Name: "safe", Works: true},
		{Event: "post-delete", Kind: "Job", Name: "bye", Works: true},
	}
	t.Run("a plain deletion retains the objects", func(t *testing.T) {
		o, state := synced()
		if o.runOnce(t, state, wake) != nil || !o.released || o.removed {
			t.Errorf("released %v, removed %v", o.released, o.removed)
		}
		o.expectCalls(t, claimed, wire.ActivityAddonRelease)
	})
	t.Run("an eject precedes the release", func(t *testing.T) {
		o, state := synced()
		o.claim.Eject = true
		o.runOnce(t, state, wake)
		o.expectCalls(t, claimed, wire.ActivityAddonEject, wire.ActivityAddonRelease)
	})
	t.Run("cleans up after a hook of an earlier attempt", func(t *testing.T) {
		o, _ := synced()
		o.claim.Uninstall = true
		o.claim.Hooks = hooks[:1]
		o.claim.Stored.Sync = &wire.AddonSync{ID: "d", Lifecycle: wire.LifecycleDelete, Pre: 1}
		o.runOnce(t, nil, nil)
		o.expectCalls(t, claimed, published, tidied, published, wire.ActivityAddonRemove, wire.ActivityAddonRelease)
	})
	t.Run("runs hooks around the removal", func(t *testing.T) {
		o, state := synced()
		o.claim.Uninstall, o.claim.Hooks = true, hooks
		if o.runOnce(t, state, wake) != nil || !o.released || !o.removed || o.kept == "" {
			t.Errorf("released %v, removed %v, kept %q", o.released, o.removed, o.kept)
		}
		o.expectCalls(t, claimed, published, hooked+"pre-delete/0", published, tidied, published,
			wire.ActivityAddonRemove, published, hooked+"post-delete/0", published, tidied, wire.ActivityAddonRelease)
	})
	t.Run("names the retained objects after a retry", func(t *testing.T) {
		o, state := synced()
		o.claim.Uninstall = true
		o.claim.Hooks = hooks[1:]
		o.hook = func(wire.AddonHookInput) wire.AddonHookResult { return wire.AddonHookResult{Failed: "exit 1"} }
		o.runOnce(t, state, wake)

		o.hook = nil
		o.runOnce(t, nil, nil)

		if o.kept != "Namespace demo" {
			t.Errorf("retained = %q, want Namespace demo", o.kept)
		}
	})
	t.Run("stops at a pre-delete hook that fails, and can be cancelled", func(t *testing.T) {
		o, state := synced()
		o.claim.Uninstall, o.claim.Hooks = true, hooks
		o.hook = func(wire.AddonHookInput) wire.AddonHookResult {
			return wire.AddonHookResult{Failed: "volumes are in use"}
		}
		state = o.runOnce(t, state, wake)
		o.expectPhase(t, wire.AddonError)
		if msg := o.claim.Stored.Message; o.removed || !strings.Contains(msg, "volumes are in use") || !strings.Contains(msg, "rendimiento.ai/uninstall-") {
			t.Errorf("removed %v, message %q", o.removed, msg)
		}
		o.claim.Uninstall, o.claim.Inputs = false, "in3"
		if o.runOnce(t, state, wake) != nil || !o.released || o.removed {
			t.Errorf("released %v, removed %v", o.released, o.removed)
		}
	})
	t.Run("reports a removal that fails, and retries it after an edit", func(t *testing.T) {
		o, state := synced()
		o.claim.Uninstall = true
		o.fail = failing(wire.ActivityAddonRemove, wire.FailurePermanent)
		state = o.runOnce(t, state, wake)
		o.expectPhase(t, wire.AddonError)

		if message := o.claim.Stored.Message; o.released || !strings.HasPrefix(message, "why") {
			t.Errorf("released %v, message %q; want the finalizer retained and the cause", o.released, message)
		}

		o.fail = nil
		o.removalFails = "a webhook refuses"
		o.claim.Inputs = "in3"
		state = o.runOnce(t, state, wake)

		if got, want := o.claim.Stored.Message, "uninstalling: a webhook refuses"; o.released || !strings.HasPrefix(got, want) {
			t.Errorf("released %v, message %q; want the finalizer retained and %q", o.released, got, want)
		}

		o.removalFails = ""
		o.claim.Inputs = "in4"

		if o.runOnce(t, state, wake) != nil || !o.released || !o.removed {
			t.Errorf("released %v, removed %v; want both", o.released, o.removed)
		}
	})
	t.Run("retries a post-delete hook alone", func(t *testing.T) {
		o, state := synced()
		o.claim.Uninstall, o.claim.Hooks = true, hooks
		o.hook = func(in wire.AddonHookInput) wire.AddonHookResult {
			if in.Event == "post-delete" {
				return wire.AddonHookResult{Failed: "no"}
			}
			return wire.AddonHookResult{}
		}
		state = o.runOnce(t, state, wake)
		o.hook = nil
		if o.runOnce(t, state, nil) != nil || !o.released {
			t.Errorf("released %v", o.released)
		}
		if diff := cmp.Diff([]string{wire.AddonUninstalling + ": try 2: hook 2 of 2, post-delete Job bye", wire.AddonUninstalling + ": try 2: 2 hooks have run"}, o.statuses); diff != "" {
			t.Errorf("statuses (-want +got):\n%s", diff)
		}
		o.expectCalls(t, claimed, published, hooked+"post-delete/0", published, tidied, wire.ActivityAddonRelease)
	})
}

func TestADeletionDoesNotWaitForAHook(t *testing.T) {
	o := newFake()
	o.hooks = jobs
	o.hook = func(wire.AddonHookInput) wire.AddonHookResult { return wire.AddonHookResult{} }
	var env *testsuite.TestWorkflowEnvironment
	o.fail = func(name string) error {
		if name == hooked+"pre-install/1" && !o.claim.Deleting {
			o.mu.Lock()
			o.claim.Deleting, o.claim.Inputs = true, "in2"
			o.mu.Unlock()
			env.SignalWorkflow(wire.SignalChanged, nil)
		}
		return nil
	}
	state := o.runOnce(t, nil, func(e *testsuite.TestWorkflowEnvironment) { env = e })
	if state != nil || !o.released || o.live != "" {
		t.Errorf("released %v, applied %q", o.released, o.live)
	}
	if slices.Contains(o.calls, hooked+"pre-install/2") {
		t.Errorf("hooks ran after the deletion: %v", o.calls)
	}
}
