package proxy_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/events"
	"example.com/fairlead/deploy/local/localtest"
)

// recordedEvent holds the user-visible fields of an Event.
type recordedEvent struct {
	Kind, Name, UID, Type, Reason, Message string
	Count                                  int32
}

// flushRecorder closes r and returns the Events in ns.
func flushRecorder(t *testing.T, r *events.Recorder, c client.Client, ns string) []recordedEvent {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	r.Close(ctx)
	if ctx.Err() != nil {
		t.Fatal("the Events are not written in time")
	}
	var list corev1.EventList
	if err := c.List(t.Context(), &list, client.InNamespace(ns)); err != nil {
		t.Fatal(err)
	}

	out := make([]recordedEvent, len(list.Items))
	for i, e := range list.Items { // sorted by name, which ends in a timestamp
		out[i] = recordedEvent{e.InvolvedObject.Kind, e.InvolvedObject.Name, string(e.InvolvedObject.UID), e.Type, e.Reason, e.Message, e.Count}
	}
	return out
}

// involvedObject creates an object to record Events on.
func involvedObject(t *testing.T, c client.Client) *corev1.ConfigMap {
	t.Helper()
	o := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: localtest.Namespace(t, c, "events"), Name: "demo"}}
	if err := c.Create(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	return o
}

func TestEventsAreAggregatedAndTruncated(t *testing.T) {
	c := localtest.Client(t, localtest.ControlPlane(t))
	o := involvedObject(t, c)
	r := events.NewRecorder(c, localtest.Quiet())
	r.Record("", o, events.Normal("Created", "it is up"), events.Warning("Failed", strings.Repeat("ä", 2000)))
	r.Record("", o, events.Normal("Created", "it is up"))
	r.Record("", o)

	want := []recordedEvent{
		{"ConfigMap", "demo", string(o.UID), "Normal", "Created", "it is up", 2},
		{"ConfigMap", "demo", string(o.UID), "Warning", "Failed", strings.Repeat("ä", 512), 1},
	}
	if diff := cmp.Diff(want, flushRecorder(t, r, c, o.Namespace)); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
}

func TestEventsOfAnOperationNameItAndAggregate(t *testing.T) {
	const suffix = " (workflow addon/web/sync/7-a)"

	c := localtest.Client(t, localtest.ControlPlane(t))
	o := involvedObject(t, c)
	r := events.NewRecorder(c, localtest.Quiet())

	for range 2 {
		r.Record("addon/web/sync/7-a", o, events.Warning("Failed", strings.Repeat("%", 2000)))
	}

	want := []recordedEvent{{"ConfigMap", "demo", string(o.UID), "Warning", "Failed", strings.Repeat("%", 1024-len(suffix)) + suffix, 2}}
	if diff := cmp.Diff(want, flushRecorder(t, r, c, o.Namespace)); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
}

// Events are rate-limited per reason, so flapping must not suppress other reasons.
func TestFlappingDoesNotSuppressTheDeletedEvent(t *testing.T) {
	c := localtest.Client(t, localtest.ControlPlane(t))
	o := involvedObject(t, c)
	r := events.NewRecorder(c, localtest.Quiet())
	for range 60 {
		r.Record("", o, events.Normal("Healthy", "probes get through"), events.Warning("Unhealthy", "probes fail"))
	}
	r.Record("", o, events.Normal("Deleted", "nothing is left of it"))

	stored := flushRecorder(t, r, c, o.Namespace)
	if !slices.ContainsFunc(stored, func(h recordedEvent) bool { return h.Reason == "Deleted" }) {
		t.Errorf("the deletion was not recorded: %+v", stored)
	}
}

func TestNilRecorderDoesNotPanic(_ *testing.T) {
	var r *events.Recorder
	r.Record("", &corev1.ConfigMap{}, events.Normal("Created", "it is up"))
}

// hangingClient blocks every Create until the test ends.
type hangingClient struct {
	client.Client
	called chan struct{}
	end    <-chan struct{}
}

func (m hangingClient) Create(ctx context.Context, _ client.Object, _ ...client.CreateOption) error {
	select {
	case m.called <- struct{}{}:
	case <-m.end:
	}
	<-m.end
	return context.Cause(ctx)
}

func TestHungEventWriteDoesNotBlockCallers(t *testing.T) {
	c := localtest.Client(t, localtest.ControlPlane(t))
	hanging := hangingClient{Client: c, called: make(chan struct{}), end: t.Context().Done()}
	r := events.NewRecorder(hanging, localtest.Quiet())
	r.Record("", involvedObject(t, c), events.Warning("Failed", "no such image"))
	<-hanging.called
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	r.Close(canceled)
}
