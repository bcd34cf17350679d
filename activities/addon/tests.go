package addon

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.com/fairlead/activities/addon/hooks"
	"example.com/fairlead/activities/addon/internal/optional"
	"example.com/fairlead/activities/addon/manifest"
	"example.com/fairlead/activities/addon/setstore"
	"example.com/fairlead/activities/outcome"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/account"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/wire"
)

const (
	eventTest = "test"
	// maxTestRuns bounds the hook runs that enter a workflow history. The status lists no more either.
	maxTestRuns = 20
	// forbiddenAttempts is the attempt at which a test fails if the cluster forbids its objects, as a quota or Pod
	// Security does. The earlier attempts wait for a new namespace's default ServiceAccount.
	forbiddenAttempts = 4
)

// RunTests runs the test hooks of the applied release as `helm test` does: in order, until one fails. A retry
// finds the hooks that an earlier attempt started, and does not create them again.
func (a *Activities) RunTests(ctx context.Context, in wire.AddonTestInput) (wire.AddonTested, error) {
	report, stop := startHeartbeat(ctx)
	defer stop()
	o, err := a.getActive(ctx, in.Addon)
	if err != nil {
		return wire.AddonTested{}, err
	}
	if t := o.Status.Tests; o.Generation != in.Generation || t == nil || t.Result != addons.TestsPending || t.Run != in.Run {
		return wire.AddonTested{}, fmt.Errorf("%w: test run %d of Addon %s is not due", outcome.ErrSuperseded, in.Run, in.Addon)
	}
	ctx = account.With(ctx, o)
	e, err := a.loadTests(ctx, o)
	if err != nil {
		return wire.AddonTested{}, permanentIfRefusal(o, classify(err))
	}
	var out wire.AddonTested
	var ran []hooks.Ran
	for i := 0; i < len(e.hooks) && out.Failed == ""; i++ {
		h := hooks.Ran{Hook: e.hooks[i], Run: fmt.Sprintf("%.8s-%d/%s/%d", o.UID, in.Run, eventTest, i)}
		result, err := a.runHook(ctx, o, e, h, o.Spec.HookLimit(), report)
		switch {
		case apierrors.IsForbidden(err) && attempt(ctx) >= forbiddenAttempts:
			result.Failed = text.Head(err.Error(), maxHookText, "… (cut)")
		case err != nil:
			return wire.AddonTested{}, err
		}
		ran, out.Failed = append(ran, h), result.Failed
		out.Ran = append(out.Ran, testRun(h.Hook, result, a.Now()))
	}
	out.Ran = out.Ran[max(len(out.Ran)-maxTestRuns, 0):]
	return out, e.tidy(ctx, o, ran, out.Failed != "")
}

func (a *Activities) loadTests(ctx context.Context, o *addons.Addon) (*hookEvent, error) {
	applied, err := a.Store.Render(ctx, o.Name, setstore.Digest(fromStatus(&o.Status).Sets.Render))
	if err != nil {
		return nil, classifyLost(err)
	}
	sources, ok := a.Look.Sources.(optional.Tester)
	if !ok {
		return nil, permanent{fmt.Errorf("%T cannot render tests", a.Look.Sources)}
	}
	tests, err := sources.Tests(ctx, o, applied)
	if err != nil {
		return nil, err
	}
	applied.Set.Hooks = slices.Concat(applied.Set.Hooks, tests) // so that the tests' own Secrets are masked too
	return a.newHookEvent(ctx, o, applied.Set, eventTest, tests)
}

func testRun(h manifest.Hook, result wire.AddonHookResult, now time.Time) wire.AddonHookRun {
	hook := wireHook(eventTest, h)
	run := wire.AddonHookRun{Event: hook.Event, Kind: hook.Kind, Name: hook.Name, Message: result.Output, At: now.UTC()}
	if result.Failed != "" {
		run.Failed, run.Message = true, text.Joined(result.Failed, result.Output)
	}
	return run
}
