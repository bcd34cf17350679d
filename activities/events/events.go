// Package events records Kubernetes Events asynchronously, so that activities never
// wait for them.
package events

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/record"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/temporal/temporalui"
)

// +kubebuilder:rbac:groups="",resources=events,verbs=create;patch

// component is the source of all Events.
const component = "fairlead"

const (
	eventTimeout = 10 * time.Second
	// maxMessageBytes is the message limit of the events.k8s.io API, in bytes.
	maxMessageBytes = 1024
)

// Event is a Kubernetes Event to record.
type Event struct {
	// Kind is corev1.EventTypeNormal or corev1.EventTypeWarning.
	Kind, Reason, Message string
}

// Normal returns an Event of type Normal.
func Normal(reason, message string) Event {
	return Event{Kind: corev1.EventTypeNormal, Reason: reason, Message: message}
}

// Warning returns an Event of type Warning.
func Warning(reason, message string) Event {
	return Event{Kind: corev1.EventTypeWarning, Reason: reason, Message: message}
}

// Recorder writes Kubernetes Events in the background. Write errors are logged and not returned. A repeated
// Event increments the count of the existing one. Record does nothing on a nil Recorder.
type Recorder struct {
	recorder    record.EventRecorder
	broadcaster record.EventBroadcaster
	sink        *eventSink
}

// NewRecorder returns a Recorder that writes with c. It must be closed.
func NewRecorder(c client.Client, log *slog.Logger) *Recorder {
	ctx := logr.NewContext(context.Background(), logr.FromSlogHandler(log.Handler()))
	r := &Recorder{
		broadcaster: record.NewBroadcaster(record.WithContext(ctx), record.WithCorrelatorOptions(record.CorrelatorOptions{SpamKeyFunc: spamKey})),
		sink:        &eventSink{client: c, flushed: make(chan struct{})},
	}
	r.broadcaster.StartRecordingToSink(r.sink)
	r.recorder = r.broadcaster.NewRecorder(c.Scheme(), corev1.EventSource{Component: component})
	return r
}

// spamKey returns the key by which Events are rate-limited: the object and the reason. With one limit per object,
// a flood of Events from a flapping object would suppress the Events for its failure or deletion.
func spamKey(e *corev1.Event) string {
	return string(e.InvolvedObject.UID) + "/" + e.Reason
}

// Record queues events for o, in order, and returns without waiting for the writes. It truncates long messages.
// Events are dropped if the queue is full or the rate limit is exceeded.
//
// operation is the workflow ID of the operation that the Events belong to, or "". Each Event has it in an annotation
// and at the end of its message, even a truncated one. It names no run, so that the Events of retries aggregate.
func (r *Recorder) Record(operation string, o client.Object, events ...Event) {
	if r == nil {
		return
	}

	var (
		suffix      string
		annotations map[string]string
	)

	if operation != "" {
		suffix = " (workflow " + operation + ")"
		annotations = map[string]string{temporalui.AnnotationWorkflow: operation}
	}

	for _, e := range events {
		message := strings.ToValidUTF8(text.Head(e.Message, max(0, maxMessageBytes-len(suffix)), ""), "")
		r.recorder.AnnotatedEventf(o, annotations, e.Kind, e.Reason, "%s%s", message, suffix)
	}
}

// flushMarker identifies the sentinel Event that Close queues. The sink does not write that Event. Receiving it
// tells the sink that all earlier Events have been written or dropped.
var flushMarker = corev1.ObjectReference{Kind: "Flush"}

// Close waits until the queued Events are written or ctx is done, and stops the Recorder.
func (r *Recorder) Close(ctx context.Context) {
	r.recorder.Event(&flushMarker, corev1.EventTypeNormal, flushMarker.Kind, "")
	select {
	case <-r.sink.flushed:
	case <-ctx.Done():
	}
	r.broadcaster.Shutdown()
}

// eventSink writes Events to the API server. The broadcaster calls it serially.
type eventSink struct {
	client  client.Client
	flushed chan struct{}
}

// Create implements record.EventSink.
func (s *eventSink) Create(e *corev1.Event) (*corev1.Event, error) {
	if e.InvolvedObject == flushMarker {
		close(s.flushed)
		return e, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), eventTimeout)
	defer cancel()
	return e, s.client.Create(ctx, e)
}

// Update implements record.EventSink.
func (s *eventSink) Update(e *corev1.Event) (*corev1.Event, error) {
	ctx, cancel := context.WithTimeout(context.Background(), eventTimeout)
	defer cancel()
	return e, s.client.Update(ctx, e)
}

// Patch implements record.EventSink.
func (s *eventSink) Patch(e *corev1.Event, data []byte) (*corev1.Event, error) {
	ctx, cancel := context.WithTimeout(context.Background(), eventTimeout)
	defer cancel()
	return e, s.client.Patch(ctx, e, client.RawPatch(types.StrategicMergePatchType, data))
}
