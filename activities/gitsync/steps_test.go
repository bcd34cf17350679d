package gitsync_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"example.com/fairlead/activities/events"
	"example.com/fairlead/activities/gitsync"
	"example.com/fairlead/deploy/local/localtest"
)

// failingCreate returns activities that fail to create the named Addon, and a list that records each create
// attempt in order.
func (w *fixture) failingCreate(failing string) (*gitsync.Activities, *[]string) {
	var mu sync.Mutex
	var order []string
	c := interceptor.NewClient(localtest.Client(w.t, localtest.ControlPlane(w.t)), interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			mu.Lock()
			order = append(order, o.GetName())
			mu.Unlock()
			if o.GetName() == failing {
				return errors.New("connection reset")
			}
			return c.Create(ctx, o, opts...)
		},
	})
	return gitsync.New(c, w.source), &order
}

func TestDependenciesAreWrittenFirstAndFailuresReportTheRest(t *testing.T) {
	w := newFixture(t, files{
		"addons/a.yaml": chart("a") + "dependsOn: [{name: b}]\n", "addons/b.yaml": chart("b") + "dependsOn: [{name: c}]\n",
		"addons/c.yaml": chart("c"), "addons/other.yaml": chart("other"),
	})
	broken, _ := w.failingCreate("c")
	_, err := w.run(broken)
	contains(t, fmt.Sprint(err), "ApplyFailed: done: create other; failed: apply addons/c.yaml: connection reset")
	w.must(w.client.Get(t.Context(), client.ObjectKeyFromObject(w.object), w.object))
	equal(t, fmt.Sprintf("%q %v", w.object.Status.Commit, w.object.Status.Applied), `"" [other]`)

	working, order := w.failingCreate("")
	report, err := w.run(working)
	w.must(err)
	equal(t, *order, []string{"c", "b", "a"})
	equal(t, report.Changes(), "create a, b, c")
	equal(t, w.sync("Synced").Applied, []string{"a", "b", "c", "other"})
}

func TestRevertStopsAnUninstall(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a"), "addons/.gitkeep": "\n"})
	w.sync("Synced")
	w.addFinalizer("a")
	w.Push("Remove\n\nFairlead-Uninstall: a", files{"addons/a.yaml": ""})
	w.sync("Synced")
	equal(t, w.deletionState("a"), "uninstalled")
	w.Push("Revert", files{"addons/a.yaml": chart("a")})
	w.sync("WaitingForDeletion")
	equal(t, w.deletionState("a"), "released")
}

func TestFailuresFailTheActivityAndRecordOneEvent(t *testing.T) {
	w := newFixture(t, files{"addons/a.yaml": chart("a")})
	a := gitsync.New(w.client, w.source)
	a.Events = events.NewRecorder(w.client, localtest.Quiet())
	_, err := w.run(a)
	w.must(err)
	w.Push("Add", files{"addons/b.yaml": chart("b"), "addons/bad.yaml": "prnue: true\n"})
	_, err = w.run(a)
	w.must(err)
	w.server.Close()
	for range 2 {
		_, err = w.run(a)
		contains(t, fmt.Sprint(err), "FetchFailed: ")
	}
	a.Events.Close(t.Context())

	var recorded corev1.EventList
	w.must(w.client.List(t.Context(), &recorded, client.MatchingFields{"involvedObject.uid": string(w.object.UID)}))
	var got []string
	for _, e := range recorded.Items {
		got = append(got, fmt.Sprint(e.Type, " ", e.Reason, " ", e.Count))
	}
	slices.Sort(got)
	equal(t, got, []string{"Normal AddonsChanged 1", "Normal AddonsChanged 1", "Normal Synced 1", "Warning FetchFailed 1", "Warning InvalidDefinitions 1"})
}
