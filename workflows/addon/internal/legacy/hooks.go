package legacy

import (
	"fmt"

	"go.temporal.io/sdk/workflow"

	"example.com/fairlead/temporal/wire"
)

// renderOfHooks returns the digest under which the add-on's rendered manifests are stored. The hook activities use
// it to load the hooks of the current sync or uninstall.
func (r *run) renderOfHooks() string {
	if p := r.state.Work.Preview; p != nil {
		return p.Render
	}
	return r.state.Stored.Sets.Render
}

func (r *run) hook(ctx workflow.Context, s Step, claim wire.AddonClaim) error {
	w := &r.state.Work
	if w.Event != s.Hook.Event {
		w.Event, w.Runs, w.Tidied = s.Hook.Event, nil, false
	}
	if s.Run == "" { // the hook has already succeeded
		w.Runs = append(w.Runs, r.state.hookRunID(s.Hook.Event, s.Number))
		return nil
	}
	in := wire.AddonHookInput{
		Addon: r.addon, Render: r.renderOfHooks(), Event: s.Hook.Event, Number: s.Number, Run: s.Run, Timeout: claim.HookTimeout,
	}
	var result wire.AddonHookResult
	summary := fmt.Sprintf("%s hook: %s %s", s.Hook.Event, s.Hook.Kind, s.Hook.Name)
	if err := r.runLong(ctx, claim, withWaitOptions(ctx, summary, claim.HookTimeout+hookSlack), wire.ActivityAddonHook, in, &result); err != nil {
		return r.handleFailure(ctx, err, claim)
	}
	w.Runs = append(w.Runs, s.Run)
	ran := wire.AddonHookRun{Event: s.Hook.Event, Kind: s.Hook.Kind, Name: s.Hook.Name, Message: clip(result.Output), At: wholeSeconds(workflow.Now(ctx))}
	if result.Failed != "" {
		ran.Failed, ran.Message = true, clip(joined(result.Failed, result.Output))
		r.countFailedHook(true)

		w.HookFailed = result.Failed
		if claim.Deleting {
			w.HookFailed += "; " + cancelUninstallHint(r.addon)
		}
	} else {
		r.state.countHook(s.Hook.Event, s.Number)
	}
	w.Ran = append(w.Ran, ran)
	return nil
}

func (r *run) tidy(ctx workflow.Context, s Step, claim wire.AddonClaim) error {
	w := &r.state.Work
	in := wire.AddonTidyInput{Addon: r.addon, Render: r.renderOfHooks(), Event: s.Hook.Event, Runs: w.Runs, Failed: w.HookFailed != ""}
	if w.Event != s.Hook.Event { // the hooks ran in an earlier reconcile
		in.Runs = nil
		for i := range s.Number {
			in.Runs = append(in.Runs, r.state.hookRunID(s.Hook.Event, i))
		}
	}
	if err := r.runLong(ctx, claim, withWaitOptions(ctx, "clean up after the "+s.Hook.Event+" hooks", applyWindow), wire.ActivityAddonTidy, in, nil); err != nil {
		return r.handleFailure(ctx, err, claim)
	}
	if in.Failed {
		w.Tidied = true
	} else {
		r.state.Sync.Tidied = s.Hook.Event
	}
	return nil
}

func joined(failed, output string) string {
	if output == "" {
		return failed
	}
	return failed + ": " + output
}

// countFailedHook makes the hook's next run a new attempt. An operation does so before the cleanup, which publishes the
// failure while its Job still exists; a termination in between would otherwise leave no trace of it. The histories
// without operations have it afterwards.
func (r *run) countFailedHook(beforeCleanup bool) {
	if inOperation := r.op != nil; inOperation == beforeCleanup {
		r.state.Sync.Attempt++
	}
}
