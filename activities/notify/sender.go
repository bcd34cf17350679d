package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	enumspb "go.temporal.io/api/enums/v1"
	"go.temporal.io/api/serviceerror"
	"go.temporal.io/sdk/activity"
	temporalclient "go.temporal.io/sdk/client"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/text"
	"example.com/fairlead/internal/status/attention"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

const (
	postTimeout   = 15 * time.Second
	recordTimeout = 10 * time.Second
	maxRetryAfter = time.Hour
)

// Sender implements the Temporal activity that delivers a notification.
type Sender struct {
	// Secrets reads the receivers' Secrets in Namespace. They are read on every attempt, so that retries use a
	// corrected Secret.
	Secrets   client.Reader
	Namespace string
	// Stored, if set, has the receivers of the settings store.
	Stored *Receivers
	// Cluster names the cluster in a test, and in the notifications of Direct.
	Cluster string
	// Removable, if set, reports whether a receiver without a Secret was removed, so that its deliveries end.
	Removable func(name string) bool
	Temporal  temporalclient.Client
	// Record adds the result of a delivery to the activity timeline, the log of events that users see in the
	// console.
	Record func(context.Context, ...api.Activity) error
	Now    func() time.Time
	Log    *slog.Logger

	pacer pacer
	// pauses maps a receiver's name to the latest pause that it requested with Retry-After.
	pauses sync.Map
	// recording serializes Record, because the deliveries of a group would conflict with each other.
	recording sync.Mutex
}

type pause struct {
	until time.Time
	// version is that of the receiver's Secret. A new URL is not paused.
	version string
}

// errPaused means that nothing was posted, because the receiver has requested a pause.
var errPaused = errors.New("paused")

// statusError is a response that may be retried at any time.
type statusError string

func (e statusError) Error() string { return string(e) }

// Deliver makes one attempt to send a notification to a receiver. Its errors include neither the response body nor
// the host name, path or query of the receiver's URL, because any of them may contain a secret.
func (s *Sender) Deliver(ctx context.Context, d wire.Delivery) error {
	if err := s.awaitPrevious(ctx, d); err != nil {
		return err
	}
	r, err := s.receiver(ctx, d.Receiver)

	secretRemoved := apierrors.IsNotFound(err) && s.Removable != nil && s.Removable(d.Receiver)
	if secretRemoved || errors.Is(err, errRemoved) {
		return nil
	}
	if err == nil {
		if !r.wants(d.Notification) {
			return nil
		}
		err = s.send(ctx, d.Receiver, r, d.Notification)
	}
	// Heartbeat details mean that an earlier attempt failed: each failed post calls RecordHeartbeat below, and Temporal
	// keeps the details across retries.
	if belongsInTimeline(err, !activity.HasHeartbeatDetails(ctx)) {
		s.record(ctx, d.Receiver, err, d.Notification)
	}
	if errors.Is(err, errPaused) {
		return err
	}
	if err != nil {
		activity.RecordHeartbeat(ctx, true)
		return fmt.Errorf("notify %s: %w", d.Receiver, err)
	}
	return nil
}

// belongsInTimeline reports whether the result of an attempt belongs in the timeline: a success, a permanent failure, or the
// first failure that is retried.
func belongsInTimeline(err error, first bool) bool {
	return err == nil || errors.Is(err, outcome.ErrPermanent) || first && !errors.Is(err, errPaused)
}

// awaitPrevious returns a retryable error while the previous notification about the same Kubernetes object is
// still being delivered. This prevents "Sync recovered" from arriving before "Sync failed".
func (s *Sender) awaitPrevious(ctx context.Context, d wire.Delivery) error {
	if d.After == "" {
		return nil
	}
	previous, err := s.Temporal.DescribeWorkflow(ctx, wire.NotifyID(d.Receiver, d.After), "")
	var missing *serviceerror.NotFound
	switch {
	case errors.As(err, &missing):
		return nil
	case err != nil:
		return fmt.Errorf("check the previous notification: %w", err)
	case previous.Status == enumspb.WORKFLOW_EXECUTION_STATUS_RUNNING:
		waited := s.Now().Sub(d.Notification.Time)
		return &outcome.NotYet{After: min(max(time.Second, waited/10), 5*time.Minute), What: "the previous notification is not delivered"}
	}
	return nil
}

func (s *Sender) receiver(ctx context.Context, name string) (receiver, error) {
	if r, found, err := s.Stored.stored(ctx, name); found {
		return r, err
	}

	var secret corev1.Secret
	key := client.ObjectKey{Namespace: s.Namespace, Name: name}
	if err := s.Secrets.Get(ctx, key, &secret); err != nil {
		return receiver{}, fmt.Errorf("read Secret %s: %w", key, err)
	}
	r, err := parseReceiver(secret.Data)
	if err != nil {
		err = fmt.Errorf("invalid Secret %s: %w", key, err)
	}
	r.version = secret.ResourceVersion
	return r, err
}

// send posts notifications to a receiver, unless it has requested a pause. For Slack, it waits for their turn.
func (s *Sender) send(ctx context.Context, name string, r receiver, notifications ...wire.Notification) error {
	postGroup := func(group []wire.Notification) error {
		stored, _ := s.pauses.Load(name)
		if p, ok := stored.(pause); ok && p.version == r.version && s.Now().Before(p.until) {
			return fmt.Errorf("%w: %w", errPaused, &outcome.NotYet{After: p.until.Sub(s.Now()), What: "the receiver sent Retry-After"})
		}
		err := post(ctx, r, s.Now(), group...)
		if later, ok := errors.AsType[*outcome.NotYet](err); ok {
			s.pauses.Store(name, pause{s.Now().Add(later.After), r.version})
		}
		return err
	}
	if r.format == formatSlack {
		return s.pacer.send(ctx, name, notifications, postGroup)
	}
	return postGroup(notifications)
}

func post(ctx context.Context, r receiver, now time.Time, group ...wire.Notification) error {
	err := postOnce(ctx, r, now, group)
	// A receiver that was written for a single signature may compare the whole header.
	if _, rejected := errors.AsType[statusError](err); rejected && len(r.keys) > 1 {
		r.keys = r.keys[:1]
		return postOnce(ctx, r, now, group)
	}
	return err
}

func postOnce(ctx context.Context, r receiver, now time.Time, group []wire.Notification) error {
	req, err := r.request(ctx, now, group)
	if err != nil {
		return withoutURL(err, r.url)
	}
	// Redirects are not followed: the client would turn the POST into a GET, and the delivery would appear to
	// succeed.
	c := http.Client{Timeout: postTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := c.Do(req)
	if err != nil {
		return withoutURL(err, r.url)
	}
	_ = resp.Body.Close() // the body is not needed
	if resp.StatusCode/100 == 2 {
		return nil
	}
	answer := fmt.Sprintf("the receiver answered %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	// A 410 ends only this delivery. Slack sends it while a channel is archived, and the channel can be restored.
	if resp.StatusCode == http.StatusGone || resp.StatusCode == http.StatusRequestEntityTooLarge {
		return fmt.Errorf("%s (%w)", answer, outcome.ErrPermanent)
	}
	if delay := retryAfter(resp.Header.Get("Retry-After"), now); delay > 0 {
		return &outcome.NotYet{After: min(delay, maxRetryAfter), What: answer}
	}
	return statusError(answer)
}

// retryAfter parses seconds or a date. It returns 0 for anything else.
func retryAfter(header string, now time.Time) time.Duration {
	if date, err := http.ParseTime(header); err == nil {
		return date.Sub(now)
	}
	return api.RetryAfter(&http.Response{Header: http.Header{"Retry-After": {header}}})
}

// withoutURL removes the receiver's URL from err, including the host, because some services put the token in a
// subdomain.
func withoutURL(err error, u *url.URL) error {
	return errors.New(strings.ReplaceAll(text.SafeHTTPError(err).Error(), u.Hostname(), "<host>"))
}

// record adds the result of a delivery to the activity timeline. If that write fails, the error is only logged:
// returning it would make Temporal retry Deliver, and send the notification again.
func (s *Sender) record(ctx context.Context, receiver string, failure error, notifications ...wire.Notification) {
	var entries []api.Activity
	for _, n := range notifications {
		e := api.Activity{
			Time: s.Now().UTC().Truncate(time.Second), Action: api.ActionNotification, Outcome: api.SyncSucceeded, Receiver: receiver,
			Kind: n.Kind, Namespace: n.Namespace, Name: n.Name, Message: fmt.Sprintf("%q was delivered to %s", title(n), receiver),
		}
		if failure != nil {
			s.Log.WarnContext(ctx, "cannot deliver a notification", "receiver", receiver, "type", n.Type, "name", n.Name, "error", failure)
			cause, next := failure.Error(), time.Time{}
			if later, ok := errors.AsType[*outcome.NotYet](failure); ok {
				cause, next = later.What, e.Time.Add(later.After)
			}
			e.Outcome, e.Message = api.SyncFailed, fmt.Sprintf("%q was not delivered to %s: %.500s", title(n), receiver, cause)
			if !errors.Is(failure, outcome.ErrPermanent) && n.Type != testType {
				e.Message += attention.RetryNote(next)
				e.RetryAt = cmp.Or(next, e.Time).Truncate(time.Second)
			}
		}
		entries = append(entries, e)
	}
	// The timeout includes the wait for the lock, so that the activity cannot time out and send again.
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	s.recording.Lock()
	defer s.recording.Unlock()
	if err := s.Record(ctx, entries...); err != nil {
		s.Log.WarnContext(ctx, "cannot add a notification to the activity timeline", "error", err)
	}
}
