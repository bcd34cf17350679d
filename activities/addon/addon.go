// Package addon implements the Temporal activities for Addon objects, and their periodic sweep.
// Activities perform side effects; the workflow decides what runs next.
//
// An add-on's state is too large for its status, so it is stored in Secrets as three kinds of "set": a render
// (the desired objects and hooks), a plan (the changes that a sync would make) and an inventory (the objects
// that the add-on owns). The status and the workflow refer to sets by digest. See storage.Sets.
package addon

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"example.com/fairlead/activities/events"
	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/preview"
	"example.com/fairlead/internal/addons/request"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/temporal/outcome"
	"example.com/fairlead/temporal/wire"
)

// Activities holds the activities for Addon objects. Their RBAC rules are separate, in
// deploy/rbac/rendimiento-addons.yaml, so that a cluster without add-ons need not grant them.
type Activities struct {
	// Client uses Fairlead's own identity, not the add-on service account. It must be uncached, because a cache
	// may lag behind a workflow's writes.
	Client client.Client
	// Waiter waits for the answers to sync requests.
	Waiter request.Waiter
	// Previewer renders and plans add-ons. It reads the cluster as the add-on service account.
	Previewer *preview.Previewer
	// Store holds the renders, plans and inventories.
	Store storage.Store
	// System is the namespace that Fairlead runs in.
	System string
	// Workflows signals the workflows of other add-ons, for example one that is waiting to take over objects from
	// this add-on.
	Workflows Workflows
	// Drift and Values may be nil. If they are running, their watches save requests.
	Drift  ObjectWatch
	Values ValuesWatch
	// Events records Kubernetes Events. If nil, none are recorded.
	Events *events.Recorder
	Log    *slog.Logger
	Now    func() time.Time
}

// errUnreadable makes the workflow call Claim again, which waits for the Addon to be corrected.
var errUnreadable = fmt.Errorf("%w: the Addon is unreadable", outcome.ErrSuperseded)

// get reads the Addon that ref names. found is false if the Addon does not exist, or if it was recreated with
// another UID. In the second case, o is the recreated Addon.
//
// For an unreadable Addon, it returns o and errUnreadable, unless o is being deleted and leaves its objects as they are.
func (a *Activities) get(ctx context.Context, ref wire.AddonRef) (o *addons.Addon, found bool, err error) {
	o = &addons.Addon{}
	err = a.Client.Get(ctx, types.NamespacedName{Name: ref.Name}, o)
	switch {
	case apierrors.IsNotFound(err):
		return nil, false, nil
	case err != nil:
		return nil, false, fmt.Errorf("read Addon %s: %w", ref, err)
	case string(o.UID) == ref.UID && unreadable.Is(o) && (o.DeletionTimestamp.IsZero() || o.Uninstalls() || o.Ejects()):
		return o, true, errUnreadable
	}
	return o, string(o.UID) == ref.UID, nil
}
