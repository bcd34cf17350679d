package gcp

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"time"

	compute "cloud.google.com/go/compute/apiv1"
	"cloud.google.com/go/compute/apiv1/computepb"
	"github.com/google/uuid"
	"k8s.io/apimachinery/pkg/util/wait"

	"example.com/fairlead/activities/provider"
)

var pollBackoff = wait.Backoff{Duration: 50 * time.Millisecond, Factor: 2, Cap: 3 * time.Second, Steps: math.MaxInt}

// inserts are the insert operations that Compute Engine remembers for one resource name. They let a retry, on
// any worker, find an insert whose reply was lost.
//
// Fetching them takes a filtered list request. The quota for those cannot be raised, and gets tighter as a zone
// accumulates operations. The backend therefore skips the request if it already knows how every earlier insert
// ended (see provider.Settled).
type inserts []*computepb.Operation

// CreatePending reports whether an insert of the instance is unfinished.
func (b *backend) CreatePending(ctx context.Context, id provider.ID) (bool, error) {
	ref, err := locate(id)
	if err != nil {
		return false, err
	}
	history, err := b.instanceInserts(ctx, ref)
	return history.pending() != nil, classify(ref.zone, ignoreAbsent(err))
}

func (b *backend) instanceInserts(ctx context.Context, ref instanceRef) (inserts, error) {
	return collectInserts(b.zoneOperations.List(ctx, &computepb.ListZoneOperationsRequest{
		Project: ref.project, Zone: ref.zone, Filter: new(`targetLink eq ".*/instances/` + ref.name + `"`),
	}))
}

func (b *backend) addressInserts(ctx context.Context, ref instanceRef) (inserts, error) {
	if provider.Settled(ctx) {
		return nil, nil
	}
	return collectInserts(b.regionOperations.List(ctx, &computepb.ListRegionOperationsRequest{
		Project: ref.project, Region: ref.region(), Filter: new(`targetLink eq ".*/addresses/` + ref.name + `"`),
	}))
}

func collectInserts(operations *compute.OperationIterator) (inserts, error) {
	var history inserts
	for op, err := range operations.All() {
		if err != nil {
			return nil, err
		}
		if op.GetOperationType() == "insert" {
			history = append(history, op)
		}
	}
	return history, nil
}

func (history inserts) pending() *computepb.Operation {
	if i := slices.IndexFunc(history, func(op *computepb.Operation) bool { return !done(op) }); i >= 0 {
		return history[i]
	}
	return nil
}

// nextRequestID returns the request ID (the API's idempotency key) for inserting a resource that does not exist.
// IDs are derived from req, so a retry gets the same one. If an unfinished or failed operation already has that
// ID, nextRequestID returns the operation too.
//
// If a successful operation has that ID, its resource must since have been deleted. The API would ignore a request
// that reuses the ID, so nextRequestID derives another one.
func (history inserts) nextRequestID(kind string, req provider.Request) (string, *computepb.Operation) {
	id := fmt.Sprintf("%s/%s/%s/%d/%d", kind, req.Place, req.Name, req.Incarnation, req.InsertNumber)
	for {
		id = uuid.NewSHA1(uuid.NameSpaceURL, []byte(id)).String()
		i := slices.IndexFunc(history, func(op *computepb.Operation) bool { return op.GetClientOperationId() == id })
		if i < 0 {
			return id, nil
		}
		if !done(history[i]) || operationError(history[i]) != nil {
			return id, history[i]
		}
	}
}

// awaitInsert waits for an insert. A name conflict is a success; the caller then
// checks who owns the resource.
func (b *backend) awaitInsert(ctx context.Context, ref instanceRef, op *computepb.Operation) error {
	err := b.await(ctx, ref, op)
	if hasCode(err, existsCodes) {
		return nil
	}
	if _, failed := errors.AsType[apiError](err); failed {
		return fmt.Errorf("%w: %w", provider.ErrInsertFailed, err)
	}
	return err
}

// await polls an operation and returns its error as an apiError. It retries polls
// that fail transiently, and returns ErrBusy if ctx is done first.
func (b *backend) await(ctx context.Context, ref instanceRef, op *computepb.Operation) error {
	if done(op) {
		return operationError(op)
	}
	return poll(ctx, "operation "+op.GetName(), func() (bool, error) {
		latest, err := b.getOperation(ctx, ref, op)
		if errors.Is(classify(ref.zone, err), provider.ErrPermanent) {
			// The poll failed, so the outcome of the operation is unknown. Format the error with %s instead
			// of wrapping it, so that callers do not mistake it for a failure of the operation.
			return false, fmt.Errorf("read operation %s: %s", op.GetName(), asAPIError(err).Error())
		}
		if !done(latest) {
			return false, nil
		}
		return true, operationError(latest)
	})
}

func (b *backend) getOperation(ctx context.Context, ref instanceRef, op *computepb.Operation) (*computepb.Operation, error) {
	if op.GetZone() == "" {
		return b.regionOperations.Get(ctx, &computepb.GetRegionOperationRequest{Project: ref.project, Region: path.Base(op.GetRegion()), Operation: op.GetName()})
	}
	return b.zoneOperations.Get(ctx, &computepb.GetZoneOperationRequest{Project: ref.project, Zone: ref.zone, Operation: op.GetName()})
}

func done(op *computepb.Operation) bool { return op.GetStatus() == computepb.Operation_DONE }

// poll calls f with backoff until f reports that it has finished, or fails. It returns ErrBusy if ctx is done
// first.
func poll(ctx context.Context, subject string, f func() (finished bool, err error)) error {
	err := pollBackoff.DelayFunc().Until(ctx, true, true, func(context.Context) (bool, error) { return f() })

	// Until returns the context's error unwrapped. An error of f that wraps it retains its own class.
	if err != nil && err == ctx.Err() { //nolint:errorlint // see above
		return fmt.Errorf("still waiting for %s: %w", subject, provider.ErrBusy)
	}

	return err
}
