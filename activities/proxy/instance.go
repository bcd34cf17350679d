package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"go.temporal.io/sdk/activity"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/events"
	"example.com/fairlead/activities/provider"
	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/internal/proxies/secrets"
	"example.com/fairlead/temporal/heartbeat"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// This file, with instance_*.go, wraps provider calls as activities. It resolves references, sets deadlines and
// converts results; the workflow makes the decisions.

// heartbeatEvery is well under the heartbeat timeout of Create and Delete.
const heartbeatEvery = 5 * time.Second

// callTimeout limits a provider call. It is shorter than the timeout of an activity attempt, so that Create and
// Delete have time to return the provider's error.
const callTimeout = wire.CreateAttempt - time.Second

// Instances manages the instances of one provider.
type Instances struct {
	// Client reads the Proxy and its Secrets without a cache, and annotates the Proxy.
	Client   client.Client
	Provider provider.Provider
	// ClusterID is the cluster that Provider was built for, if known.
	ClusterID string
	// Events records what the provider reports during Create. It may be nil.
	Events *events.Recorder
}

// Prepare runs the slow work that the provider needs before Create, such as uploading a base image. Its progress
// appears as the heartbeat details in the Temporal UI.
func (a *Instances) Prepare(ctx context.Context, in wire.InstanceInput) (wire.Instance, error) {
	req, err := a.request(ctx, in)
	if err != nil {
		return wire.Instance{}, err
	}
	var progress atomic.Pointer[string]
	defer heartbeat.StartWithDetails(ctx, heartbeatEvery, progress.Load)()
	err = a.Provider.Prepare(provider.WithProgress(ctx, func(message string) {
		if progress.Swap(&message) == nil {
			activity.RecordHeartbeat(ctx, progress.Load())
		}
	}), req)
	if err != nil {
		return wire.Instance{}, fmt.Errorf("prepare instance %s: %w", in.Entry.Name, err)
	}
	return wire.Instance{Attempt: attempt(ctx)}, nil
}

// Create creates the instance of in.Entry, or returns the existing one.
func (a *Instances) Create(ctx context.Context, in wire.InstanceInput) (wire.Instance, error) {
	if err := confirmAttempt(ctx); err != nil {
		return wire.Instance{}, fmt.Errorf("create instance %s: %w", in.Entry.Name, err)
	}

	req, err := a.request(ctx, in)
	if err != nil {
		return wire.Instance{}, err
	}
	defer heartbeat.Start(ctx, heartbeatEvery)()
	// An interrupted Create leaves partial resources, so the call ignores cancellation and worker shutdown.
	// Only the deadline of the attempt stops it.
	call, cancel := context.WithDeadline(context.WithoutCancel(ctx), heartbeat.LocalTime(ctx, attemptDeadline(ctx, in.Entry)))
	defer cancel()
	if !in.Prepared {
		if err := a.Provider.Prepare(call, req); err != nil {
			return wire.Instance{}, fmt.Errorf("prepare instance %s: %w", in.Entry.Name, err)
		}
	}

	if err := a.recordAccess(call, in); err != nil {
		return wire.Instance{}, fmt.Errorf("create instance %s: %w", in.Entry.Name, err)
	}

	if in.Settled && attempt(ctx) == 1 {
		call = provider.WithSettled(call)
	}
	call = provider.WithProgress(call, func(message string) {
		p := metav1.ObjectMeta{Namespace: in.Proxy.Namespace, Name: in.Proxy.Name, UID: types.UID(in.Proxy.UID)}
		a.Events.Record("", &crawl.Proxy{ObjectMeta: p}, events.Normal("CreateProgress", message))
	})
	inst, err := a.Provider.Create(call, req)
	if err != nil {
		return wire.Instance{}, fmt.Errorf("create instance %s: %w", in.Entry.Name, err)
	}
	created := toWire(ctx, inst)
	created.Run = activity.GetInfo(ctx).WorkflowExecution.RunID
	return created, nil
}

// confirmAttempt returns an error if Temporal has given up this attempt. A task that has waited for a frozen worker looks
// like clock skew, and would get a deadline after AttemptUntil. If Temporal accepts a heartbeat, the task has waited for
// at most the heartbeat timeout, which wire.AttemptSlack covers.
func confirmAttempt(ctx context.Context) error {
	if heartbeat.Skew(ctx) == 0 {
		return nil
	}

	activity.RecordHeartbeat(ctx) // the first one is synchronous, and cancels ctx if it fails

	if ctx.Err() != nil {
		return fmt.Errorf("the attempt has ended; it arrived late, or the worker's clock differs from Temporal's by %s: %w", heartbeat.Skew(ctx).Abs().Round(time.Second), ctx.Err())
	}

	return nil
}

// attemptDeadline returns when, on Temporal's clock, this attempt to create e must stop.
func attemptDeadline(ctx context.Context, e wire.Entry) time.Time {
	info := activity.GetInfo(ctx)
	deadline := info.StartedTime.Add(callTimeout)
	// The workflow assumes that no create call runs after e.AttemptUntil. To allow for a late task, the call must
	// stop earlier than that, by the margin wire.AttemptSlack.
	if latest := e.AttemptUntil.Add(-wire.AttemptSlack); !e.AttemptUntil.IsZero() && latest.Before(deadline) {
		return latest
	}
	return deadline
}

// request builds the provider request. It returns ErrSuperseded if the request is no longer wanted: the Proxy
// was deleted, its spec hash changed, a Secret became unusable, or its status no longer records this attempt.
func (a *Instances) request(ctx context.Context, in wire.InstanceInput) (provider.Request, error) {
	var p crawl.Proxy
	err := a.Client.Get(ctx, types.NamespacedName{Namespace: in.Proxy.Namespace, Name: in.Proxy.Name}, &p)
	switch {
	case apierrors.IsNotFound(err) || err == nil && (string(p.UID) != in.Proxy.UID || !p.DeletionTimestamp.IsZero()):
		return provider.Request{}, fmt.Errorf("%w: Proxy %s was deleted", outcome.ErrSuperseded, in.Proxy)
	case err != nil:
		return provider.Request{}, fmt.Errorf("read Proxy %s: %w", in.Proxy, err)
	case unreadable.Is(&p):
		return provider.Request{}, fmt.Errorf("%w: Proxy %s is unreadable", outcome.ErrSuperseded, in.Proxy)
	case p.Status.Sequence > 0 && !recorded(&p.Status, in.Entry):
		return provider.Request{}, fmt.Errorf("%w: the status of Proxy %s no longer allows this attempt", outcome.ErrSuperseded, in.Proxy)
	}
	return a.resolve(ctx, &p, in)
}

// recorded reports whether the status lists the instance e and allows a create call to run until e.AttemptUntil.
// Resetting a Temporal workflow runs old activities again, with their old input. By then, the status may allow no
// more create calls for that instance, or may not list it at all.
func recorded(status *crawl.ProxyStatus, e wire.Entry) bool {
	return slices.ContainsFunc(status.Instances, func(r crawl.InstanceRecord) bool {
		return e.Same(wire.Entry{Provider: r.Provider, Place: r.Place, Name: r.Name, Incarnation: r.Incarnation}) &&
			r.AttemptUntil != nil && !r.AttemptUntil.Time.Before(e.AttemptUntil)
	})
}

func (a *Instances) resolve(ctx context.Context, p *crawl.Proxy, in wire.InstanceInput) (provider.Request, error) {
	p.Status.InstanceUID = in.InstanceUID

	req, err := DesiredRequestFor(ctx, a.Client, p, a.Provider)
	if errors.Is(err, secrets.ErrUnusable) {
		return provider.Request{}, fmt.Errorf("%w: %w", outcome.ErrSuperseded, err)
	}
	if err != nil {
		return provider.Request{}, err
	}
	if req.Hash != in.Entry.Hash {
		return provider.Request{}, fmt.Errorf("%w: Proxy %s was edited", outcome.ErrSuperseded, in.Proxy)
	}
	if ours, err := a.isOwnInstance(ctx, in); !ours {
		return provider.Request{}, cmp.Or(err, fmt.Errorf("instance %s belongs to another Proxy: %w", in.Entry.Name, provider.ErrPermanent))
	}
	req.Place, req.Name = in.Entry.Place, in.Entry.Name
	req.Owner.ClusterID = in.ClusterID
	req.Incarnation, req.InsertNumber = in.Entry.Incarnation, in.Entry.InsertNumber
	return req, nil
}

// isOwnInstance reports whether in.Entry names an instance of this Proxy. The entry can come from the Proxy's
// status, so without this check, someone who edits the status could gain access to another Proxy's instance.
//
// The instance name must derive from the Proxy's UID, or from the UID that the Proxy had before it was restored
// from a backup. In the second case, an existing instance must also record this Proxy's namespace and name as its
// owner.
func (a *Instances) isOwnInstance(ctx context.Context, in wire.InstanceInput) (bool, error) {
	// A provider that was built for another cluster would wrongly report the instance as not found.
	if a.ClusterID != "" && in.ClusterID != a.ClusterID {
		return false, fmt.Errorf("this worker manages cluster %s, not %s: %w", a.ClusterID, in.ClusterID, provider.ErrTransient)
	}
	switch in.Entry.Name {
	case provider.InstanceName(in.Proxy.UID):
		return true, nil
	case provider.InstanceName(in.InstanceUID):
		inst, err := a.Provider.Get(ctx, id(in.Entry))
		if errors.Is(err, provider.ErrNotFound) {
			return true, nil
		}
		return err == nil && inst.Owner.Namespace == in.Proxy.Namespace && inst.Owner.Name == in.Proxy.Name, err
	}
	return false, nil
}

// find gets the instance. Another Proxy's instance is reported as not found.
func (a *Instances) find(ctx context.Context, in wire.InstanceInput) (provider.Instance, error) {
	if ours, err := a.isOwnInstance(ctx, in); !ours {
		return provider.Instance{}, cmp.Or(err, fmt.Errorf("instance %s belongs to another Proxy: %w", in.Entry.Name, provider.ErrNotFound))
	}
	return a.Provider.Get(ctx, id(in.Entry))
}

// Get returns the state of the instance, which is Gone if it does not exist.
func (a *Instances) Get(ctx context.Context, in wire.InstanceInput) (wire.Instance, error) {
	inst, err := a.find(ctx, in)
	switch {
	case errors.Is(err, provider.ErrNotFound):
		return wire.Instance{State: wire.StateGone, Attempt: attempt(ctx)}, nil
	case err != nil:
		return wire.Instance{}, retryable(fmt.Errorf("get instance %s: %w", in.Entry.Name, err))
	}
	return toWire(ctx, inst), nil
}

// Delete asks the provider to delete the instance.
func (a *Instances) Delete(ctx context.Context, in wire.InstanceInput) (wire.Instance, error) {
	if ours, err := a.isOwnInstance(ctx, in); !ours {
		return wire.Instance{Attempt: attempt(ctx)}, retryable(err)
	}
	defer heartbeat.Start(ctx, heartbeatEvery)()
	call, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout)
	defer cancel()
	if in.Settled {
		call = provider.WithSettled(call)
	}
	remove := a.Provider.Delete
	if retainer, ok := provider.As[provider.Retainer](a.Provider); ok && in.Retain {
		remove = retainer.DeleteRetaining
	}
	if err := remove(call, id(in.Entry)); err != nil {
		return wire.Instance{}, retryable(fmt.Errorf("delete instance %s: %w", in.Entry.Name, err))
	}
	return wire.Instance{Attempt: attempt(ctx)}, nil
}

// Disown removes Fairlead's ownership metadata from the instance.
func (a *Instances) Disown(ctx context.Context, in wire.InstanceInput) (wire.Instance, error) {
	if ours, err := a.isOwnInstance(ctx, in); !ours {
		return wire.Instance{Attempt: attempt(ctx)}, retryable(err)
	}
	if err := a.Provider.Disown(ctx, id(in.Entry)); err != nil {
		return wire.Instance{}, retryable(fmt.Errorf("abandon instance %s: %w", in.Entry.Name, err))
	}
	return wire.Instance{Attempt: attempt(ctx)}, nil
}

// retryable makes a permanent error retryable, for calls that must eventually succeed.
func retryable(err error) error {
	if errors.Is(err, provider.ErrPermanent) {
		return fmt.Errorf("%w: %s", provider.ErrTransient, err.Error())
	}
	return err
}

func id(e wire.Entry) provider.ID { return provider.ID{Place: e.Place, Name: e.Name} }

func attempt(ctx context.Context) int32 { return activity.GetInfo(ctx).Attempt }

func toWire(ctx context.Context, i provider.Instance) wire.Instance {
	return wire.Instance{
		State: string(i.State), Message: i.Message, ProviderID: i.ProviderID, Host: i.Host, Port: i.Port,
		ExitIP: i.ExitIP, Hash: i.Hash, Attempt: attempt(ctx),
	}
}
