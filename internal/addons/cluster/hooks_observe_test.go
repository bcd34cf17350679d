package cluster_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"example.com/fairlead/internal/addons/hooks"
	"example.com/fairlead/internal/addons/manifest"
)

func TestObserveSaysWhetherAHookHoldsUpOtherWork(t *testing.T) {
	waits := func(reason string) string {
		return `{phase: Pending, containerStatuses: [{name: main, image: i, imageID: i, ready: false, restartCount: 0, state: {waiting: {reason: ` + reason + `}}}]}`
	}

	for name, test := range map[string]struct {
		pod, job string
		timeout  time.Duration
		want     hooks.Observed
	}{
		"no pod yet":            {"", "", time.Hour, hooks.Observed{Working: true}},
		"an image pull":         {waits("ContainerCreating"), "", time.Hour, hooks.Observed{Working: true}},
		"a running pod":         {"{phase: Running}", "", time.Hour, hooks.Observed{Working: true}},
		"a pod that just ended": {"{phase: Succeeded}", "", time.Hour, hooks.Observed{Working: true}},
		"a missing image":       {waits("ImagePullBackOff"), "", time.Hour, hooks.Observed{Stalled: true}},
		"only failed pods":      {"{phase: Failed}", "", time.Hour, hooks.Observed{Stalled: true}},
		"past its timeout":      {"{phase: Running}", "", 0, hooks.Observed{TimedOut: true}},
		"a complete Job":        {"", completed, 0, hooks.Observed{Succeeded: true}},
		"a failed Job":          {"", failed, time.Hour, hooks.Observed{Failed: true}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newHookWorld(t)
			_, job, _ := w.migration(manifest.BeforeHookCreation)

			if test.pod != "" {
				w.addPod(job, "pod", test.pod)
			}

			if test.job != "" {
				w.status(job, test.job)
			}

			got, err := w.Observe(t.Context(), hooks.Ran{Hook: job, Run: "a/pre-upgrade/1/0"}, test.timeout)
			test.want.ID = job.ID()
			test.want.Deadline = got.Deadline

			if err != nil || got != test.want {
				t.Errorf("got %+v (%v), want %+v", got, err, test.want)
			}

			if retry, err := w.Observe(t.Context(), hooks.Ran{Hook: job, Run: "a/pre-upgrade/1/1"}, test.timeout); err != nil || retry.Failed {
				t.Errorf("the next attempt is %+v (%v), want it not to have failed", retry, err)
			}
		})
	}
}

func TestHookIsNotTakenForDeletedWhileTheServersCacheLags(t *testing.T) {
	w := newHookWorld(t)
	_, job, _ := w.migration(manifest.BeforeHookCreation)

	runner := hooks.Runner{Addon: w.Addon, Mask: w.Mask, Logs: w.Logs, Client: interceptor.NewClient(w.Client, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			raw := new(client.ListOptions).ApplyOptions(options).Raw
			if raw != nil && raw.ResourceVersion == "0" {
				return nil
			}

			if raw != nil {
				w.status(job, completed)
			}

			return c.List(ctx, list, options...)
		},
		// Without a watch, the informer depends on its list.
		Watch: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) (watch.Interface, error) {
			return nil, errors.ErrUnsupported
		},
	})}

	if _, err := runner.Run(t.Context(), hooks.Ran{Hook: job, Run: "a/pre-upgrade/1/0"}, time.Minute, func(string) {}); err != nil {
		t.Errorf("Run = %v, want success", err)
	}
}
