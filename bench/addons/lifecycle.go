package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.temporal.io/api/enums/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/temporal/wire"
)

const (
	// systemNamespace holds the add-ons' values and stored renders.
	systemNamespace = "fairlead-system"
	// stepTimeout bounds each wait. It is long enough for the worker to be killed once and recover.
	stepTimeout  = 3 * time.Minute
	pollInterval = 100 * time.Millisecond
)

// lifecycle is one add-on from its first sync to its uninstall. The Addon, its chart and its namespace have the
// same name.
type lifecycle struct {
	*slot

	name string
	ref  wire.AddonRef
	// syncs is the number of syncs triggered so far. status.history must list that many.
	syncs int
	// version is the chart version that should be installed.
	version string

	fault      fault
	operations operationLog
}

func (s *slot) newLifecycle(number int, f fault) *lifecycle {
	return &lifecycle{slot: s, name: fmt.Sprintf("addon-%04d", number), version: firstVersion, fault: f}
}

// execute runs the lifecycle. l.gate, a proxy between the worker and the Kubernetes API server, injects the fault at
// one of the worker's writes.
func (l *lifecycle) execute(ctx context.Context) error {
	defer l.operations.sweeps.Wait()

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	l.gate.setBeforeWrite(func(n int, write string) {
		if err := l.beforeWrite(ctx, n, write); err != nil && ctx.Err() == nil {
			l.stop(fmt.Errorf("interrupt an operation of %s: %w", l.name, err))
		}
	})
	l.gate.arm(l.fault.kill)

	err := l.runSteps(ctx)
	t := l.gate.stats()
	l.count(l.fault.kill, t)

	// Another lifecycle may have stopped the whole run by violating an invariant. In that case err may be that
	// same violation, so return early instead of recording it against this lifecycle too.
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if v := new(violation); errors.As(err, &v) {
		injected := cmp.Or(l.operations.snapshot().interrupted, "killed "+l.fault.kill.describe(t.killedWrite))
		v.what = fmt.Sprintf("%s in %s, %s: %s", l.name, l.slot.name, injected, v.what)
		l.fail(v)
	}
	return err
}

func (point killPoint) describe(what string) string {
	switch {
	case what == "":
		return "never"
	case point.after:
		return fmt.Sprintf("after write %d (%s)", point.step, what)
	}
	return fmt.Sprintf("before write %d (%s)", point.step, what)
}

func (l *lifecycle) runSteps(ctx context.Context) error {
	for _, step := range []struct {
		name string
		do   func(context.Context) error
	}{
		{"install", l.install}, {"drift", l.drift}, {"upgrade", l.upgrade}, {"uninstall", l.uninstall},
		{"workflow completion", l.waitCompleted}, {"search for secrets", l.searchSecrets}, {"clean up", l.cleanUp},
	} {
		if err := step.do(ctx); err != nil {
			if v := new(violation); errors.As(err, &v) {
				v.what = step.name + ": " + v.what
				return v
			}
			return fmt.Errorf("%s of %s: %w", step.name, l.name, err)
		}
	}
	return nil
}

func (l *lifecycle) install(ctx context.Context) error {
	values := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: systemNamespace, Name: l.name},
		StringData: map[string]string{"values.yaml": "password: " + l.canary + "\n"},
	}
	if err := l.client.Create(ctx, values); err != nil {
		return err
	}
	a := &addons.Addon{
		ObjectMeta: metav1.ObjectMeta{Name: l.name, Labels: map[string]string{labelSlot: l.slot.name}},
		Spec: addons.AddonSpec{
			Namespace: l.name, CreateNamespace: true, Prune: true,
			Source:     addons.AddonSource{Helm: &addons.HelmSource{Repo: l.stack.chartsURL + "/" + l.name, Chart: l.name, Version: firstVersion}},
			ValuesFrom: []addons.ValuesSource{{SecretRef: &addons.ValuesRef{Name: l.name, Key: "values.yaml"}}},
		},
	}
	if err := l.client.Create(ctx, a); err != nil {
		return err
	}
	l.ref = wire.AddonRef{Name: a.Name, UID: string(a.UID)}
	return l.waitSynced(ctx, a.Generation)
}

// drift changes a managed object as another field manager. It then triggers a sync with an edit of the Addon
// that does not affect the render.
func (l *lifecycle) drift(ctx context.Context) error {
	settings := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: l.name, Name: "settings"}}
	err := l.client.Patch(ctx, settings, client.RawPatch(mergePatch, []byte(`{"data":{"color":"red"}}`)), client.FieldOwner("drift"))
	if err != nil {
		return err
	}
	return l.edit(ctx, func(a *addons.Addon) { a.Spec.Description = "trigger a drift correction" })
}

func (l *lifecycle) upgrade(ctx context.Context) error {
	l.version = secondVersion
	return l.edit(ctx, func(a *addons.Addon) { a.Spec.Source.Helm.Version = secondVersion })
}

// edit patches the Addon and waits until the change is synced.
func (l *lifecycle) edit(ctx context.Context, change func(*addons.Addon)) error {
	a := &addons.Addon{}
	if err := l.client.Get(ctx, client.ObjectKey{Name: l.name}, a); err != nil {
		return err
	}
	before := a.DeepCopy()
	change(a)
	if err := l.client.Patch(ctx, a, client.MergeFrom(before)); err != nil {
		return err
	}
	return l.waitSynced(ctx, a.Generation)
}

// waitSynced waits for the next sync to complete and verifies its result.
func (l *lifecycle) waitSynced(ctx context.Context, generation int64) error {
	l.syncs++
	var last addons.AddonStatus

	err := l.pollAddon(ctx, func(ctx context.Context) (bool, error) {
		a := &addons.Addon{}
		if err := l.client.Get(ctx, client.ObjectKey{Name: l.name}, a); err != nil {
			return false, err
		}
		if v := l.checkNoSecret("the object", a); v != nil {
			return false, v
		}
		last = a.Status

		return last.Phase == addons.PhaseSynced && last.ObservedGeneration >= generation && len(l.finishedSyncs(last.History)) >= l.syncs &&
			last.Health != nil && last.Health.Status == addons.HealthHealthy, nil
	})
	if errors.Is(err, errTimeout) {
		return violated(otherViolation, "not synced within %s: %s: %s, %+v, with %d syncs in its history", stepTimeout, last.Phase, last.Message, last.Health, len(last.History))
	}
	if err != nil {
		return err
	}
	return l.check(ctx, last)
}

func (l *lifecycle) uninstall(ctx context.Context) error {
	a := &addons.Addon{ObjectMeta: metav1.ObjectMeta{Name: l.name}}
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"true"}}}`, addons.AnnotationUninstall)
	if err := l.client.Patch(ctx, a, client.RawPatch(mergePatch, patch)); err != nil {
		return err
	}
	if err := l.client.Delete(ctx, a); err != nil {
		return err
	}
	if err := l.retryFailedHook(ctx); err != nil {
		return err
	}
	return l.waitDeleted(ctx, a)
}

// retryFailedHook waits for the pre-delete hook to fail, which the benchmark makes it do on its first run. It then
// verifies that the hook's delete policy removed the Job, and triggers a retry by editing the Addon.
func (l *lifecycle) retryFailedHook(ctx context.Context) error {
	a := &addons.Addon{}

	err := l.pollAddon(ctx, func(ctx context.Context) (bool, error) {
		err := l.client.Get(ctx, client.ObjectKey{Name: l.name}, a)
		return reportsFailedHook(&a.Status) || apierrors.IsNotFound(err), client.IgnoreNotFound(err)
	})
	if errors.Is(err, errTimeout) {
		return violated(otherViolation, "the hook failure was not reported within %s: %s: %s", stepTimeout, a.Status.Phase, a.Status.Message)
	}
	if err != nil {
		return err
	}
	var jobs batchv1.JobList
	if err := l.client.List(ctx, &jobs, client.InNamespace(l.name)); err != nil {
		return err
	}
	for i := range jobs.Items {
		if failsFirst(jobs.Items[i].Name) && jobs.Items[i].Status.Failed > 0 {
			return violated(leftBehind, "failed Job %s was retained despite its delete policy", jobs.Items[i].Name)
		}
	}
	again := client.RawPatch(mergePatch, []byte(`{"spec":{"description":"try again"}}`))
	return client.IgnoreNotFound(l.client.Patch(ctx, a, again))
}

// reportsFailedHook tells the hook's failure from an interruption, which has the same phase.
func reportsFailedHook(s *addons.AddonStatus) bool {
	named := func(h hookSpec) bool { return h.failsOnce && strings.Contains(s.Message, h.name) }

	return s.Phase == addons.PhaseError && slices.ContainsFunc(hookJobs, named)
}

// waitDeleted waits for the Addon's deletion and verifies the uninstall.
func (l *lifecycle) waitDeleted(ctx context.Context, a *addons.Addon) error {
	err := l.pollAddon(ctx, func(ctx context.Context) (bool, error) {
		err := l.client.Get(ctx, client.ObjectKey{Name: l.name}, a)
		if err == nil {
			if v := l.checkNoSecret("the object", a); v != nil {
				return false, v
			}
		}
		return apierrors.IsNotFound(err), client.IgnoreNotFound(err)
	})
	if errors.Is(err, errTimeout) {
		return violated(otherViolation, "not deleted within %s: %s: %s", stepTimeout, a.Status.Phase, a.Status.Message)
	}
	if err != nil {
		return err
	}
	return l.checkUninstalled(ctx)
}

// waitCompleted waits until the Addon's workflow has completed.
func (l *lifecycle) waitCompleted(ctx context.Context) error {
	err := l.poll(ctx, func(ctx context.Context) (bool, error) {
		d, err := l.temporal.DescribeWorkflow(ctx, wire.AddonID(l.ref), "")
		if err != nil {
			return false, err
		}
		return d.Status == enums.WORKFLOW_EXECUTION_STATUS_COMPLETED, nil
	})
	if errors.Is(err, errTimeout) {
		return violated(leftBehind, "the workflow did not complete within %s", stepTimeout)
	}
	return err
}

// errTimeout reports that poll exceeded stepTimeout.
var errTimeout = errors.New("timed out")

// pollAddon is like poll, but waits for the Addon to change between the calls. Reading it at every interval would take most
// of a small machine's CPU time.
func (l *lifecycle) pollAddon(ctx context.Context, condition func(context.Context) (bool, error)) error {
	cached := &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}}

	changes, err := l.client.Watch(ctx, &addons.AddonList{}, cached, client.MatchingFields{"metadata.name": l.name})
	if err != nil {
		return fmt.Errorf("watch Addon %s: %w", l.name, err)
	}
	defer changes.Stop()

	return l.poll(ctx, func(ctx context.Context) (bool, error) {
		ok, err := condition(ctx)
		if ok || err != nil {
			return ok, err
		}

		select {
		case <-changes.ResultChan():
		case <-ctx.Done():
		}

		return false, nil
	})
}

// poll calls condition until it returns true or an error, for at most stepTimeout.
func (l *lifecycle) poll(ctx context.Context, condition func(context.Context) (bool, error)) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stepTimeout, errTimeout)
	defer cancel()
	for {
		ok, err := condition(ctx)
		switch {
		case ok:
			return nil
		case context.Cause(ctx) != nil:
			return context.Cause(ctx)
		case err != nil:
			return err
		}
		if err := sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}
