package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/bench/internal/harness"
	"example.com/fairlead/temporal/wire"
)

const mergePatch = types.MergePatchType

// searchSecrets looks for leaked secrets in the add-on's workflow histories and Events. It skips the Addon object,
// which waitSynced and waitDeleted already search.
func (l *lifecycle) searchSecrets(ctx context.Context) error {
	if err := l.searchHistories(ctx); err != nil {
		return err
	}
	var events corev1.EventList
	if err := l.client.List(ctx, &events, client.MatchingFields{"involvedObject.name": l.name}); err != nil {
		return err
	}
	n := 0
	for i := range events.Items {
		e := &events.Items[i]
		if e.InvolvedObject.Kind != "Addon" || e.InvolvedObject.Name != l.name {
			continue
		}
		n++
		if v := l.checkNoSecret("Event "+e.Reason, e); v != nil {
			return v
		}
	}
	if n == 0 {
		return violated(otherViolation, "the Addon has no Events")
	}
	return nil
}

// searchHistories searches every run of the add-on's workflow and of its children.
func (l *lifecycle) searchHistories(ctx context.Context) error {
	runs, err := l.searchWorkflow(ctx, wire.AddonID(l.ref), l.operations.snapshot().parentRuns)
	if err != nil {
		return err
	}

	for _, id := range harness.ChildWorkflows(runs) {
		if _, err := l.searchWorkflow(ctx, id, nil); err != nil {
			return err
		}
	}

	return nil
}

// searchWorkflow waits until a workflow has closed, and checks and returns its runs. They must include the known ones.
func (l *lifecycle) searchWorkflow(ctx context.Context, id string, known []string) (runs harness.EventsByRun, err error) {
	var last error

	// The export does not use the poll's context, whose deadline would replace the last error.
	err = l.poll(ctx, func(context.Context) (bool, error) {
		runs, last = harness.ExportHistory(ctx, l.temporal, l.slot.name, id, known)
		return last == nil, nil
	})

	switch {
	case errors.Is(last, harness.ErrWorkflowOpen):
		return nil, violated(leftBehind, "workflow %s is still open", id)
	case err != nil:
		return nil, fmt.Errorf("export the histories of %s: %w (last: %w)", id, err, last)
	}

	for run, events := range runs {
		l.hits.Add(events)

		for _, e := range events {
			for kind, problem := range map[verdict]string{secretLeaked: harness.EventProblem(e, l.secrets), otherViolation: harness.FailedTask(e)} {
				if problem != "" {
					return nil, violated(kind, "event %d (%s) of run %s of %s %s", e.GetEventId(), e.GetEventType(), run, id, problem)
				}
			}
		}
	}

	return runs, nil
}

// checkNoSecret returns a violation if the JSON encoding of o contains a secret.
func (l *lifecycle) checkNoSecret(what string, o any) error {
	data, err := json.Marshal(o)
	if err != nil {
		return fmt.Errorf("encode %s: %w", what, err)
	}
	if containsAny(data, l.secrets) {
		return violated(secretLeaked, "%s contains a secret", what)
	}
	return nil
}

func containsAny(data []byte, secrets [][]byte) bool {
	for _, s := range secrets {
		if bytes.Contains(data, s) {
			return true
		}
	}
	return false
}

// searchLogs looks for secrets in the components' logs.
func (r *run) searchLogs() error {
	logs, err := filepath.Glob(filepath.Join(r.dir, "*.log"))
	if err != nil {
		return fmt.Errorf("list the logs: %w", err)
	}
	for _, path := range logs {
		data, err := os.ReadFile(path) // #nosec G304 -- a log in the benchmark's own directory
		if err != nil {
			return fmt.Errorf("search the logs: %w", err)
		}
		if containsAny(data, r.secrets) {
			v := violated(secretLeaked, "a secret appears in %s", filepath.Base(path))
			r.fail(v)
			return v
		}
	}
	return nil
}

// cleanUp deletes the CRD and the values Secret, so that they do not slow down the tests of later add-ons. The
// namespace remains, because no namespace controller is running.
func (l *lifecycle) cleanUp(ctx context.Context) error {
	definitions := schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}
	values := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: systemNamespace, Name: l.name}}
	return errors.Join(
		l.objects.Resource(definitions).Delete(ctx, "widgets."+group(l.name), metav1.DeleteOptions{}),
		l.client.Delete(ctx, values),
	)
}
