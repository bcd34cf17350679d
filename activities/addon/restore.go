package addon

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/storage"
	"example.com/fairlead/internal/pkg/kube"
	"example.com/fairlead/temporal/outcome"
)

// addFinalizer adds the finalizer, and records the UID of o in the origin annotation. An Addon that is restored
// from a backup keeps the annotation but gets a new UID, so the mismatch identifies it as a restored copy.
//
// If o or its GitSync is such a copy, addFinalizer first waits for the rest of the backup. Otherwise the next sync
// would be a fresh install, which runs hooks and generates new passwords.
func (a *Activities) addFinalizer(ctx context.Context, o *addons.Addon) error {
	finalized := slices.Contains(o.Finalizers, addons.Finalizer)
	if finalized && kube.OriginOf(o).UID == o.UID {
		return nil
	}
	restored, err := a.restoredWith(ctx, o)
	if err != nil {
		return err
	}
	if restored != nil {
		if err := a.awaitRestore(ctx, o, restored); err != nil {
			return err
		}
	}
	// A restored add-on does not rely on the watch, because its key may have arrived a moment ago.
	if restored != nil || !a.keyIsUnchanged() {
		if err := a.Store.AdoptRestoredKey(ctx); err != nil {
			return err
		}
	}
	// The patch has an optimistic lock, so it fails if the Addon's deletion began in the meantime.
	return a.patch(ctx, o, "add the finalizer to", func() {
		if kube.SetOrigin(o, o.UID, ""); !finalized {
			o.Finalizers = append(o.Finalizers, addons.Finalizer)
		}
	})
}

// keyIsUnchanged reports whether the watch shows that the key's Secret still holds the key in use.
func (a *Activities) keyIsUnchanged() bool {
	version, _ := a.systemVersion("secrets", storage.KeySecret)
	return version != "" && version == a.Store.KeyVersion()
}

// restoredWith checks whether o comes from a backup. It returns o if o itself was restored, or the GitSync if a
// restored GitSync has just created o. Otherwise it returns nil. It may patch the origin annotation of either
// object.
func (a *Activities) restoredWith(ctx context.Context, o *addons.Addon) (metav1.Object, error) {
	// An Addon from a backup of an earlier Fairlead version has no origin annotation. It is recognized by
	// having the finalizer but no status.
	if o.Annotations[kube.AnnotationOrigin] == "" && o.Status.Sequence == 0 && slices.Contains(o.Finalizers, addons.Finalizer) {
		if err := a.patch(ctx, o, "record the origin of", func() { kube.SetOrigin(o, kube.UnknownUID, "") }); err != nil {
			return nil, err
		}
	}
	name := o.Labels[addons.LabelGitSync]
	switch {
	case kube.IsRestored(o):
		return o, nil
	case name == "":
		return nil, nil
	}
	var g addons.GitSync
	if err := a.Client.Get(ctx, client.ObjectKey{Name: name}, &g); err != nil {
		return nil, client.IgnoreNotFound(err)
	}

	if kube.IsRestored(&g) && !hasInventory(&o.Status) && o.CreationTimestamp.Time.Before(kube.RestoreWaitEnd(&g)) {
		return &g, nil
	}

	if patch := client.MergeFrom(g.DeepCopy()); kube.SetOrigin(&g, g.UID, "") {
		// Record the GitSync's UID in its origin annotation, so that a restored copy can be recognized. Errors are
		// ignored, because the RBAC rules of earlier Fairlead versions forbid this patch. It is tried again for
		// the GitSync's next Addon.
		_ = a.Client.Patch(ctx, &g, patch, kube.FieldOwner)
	}
	return nil, nil
}

// awaitRestore waits for the rest of o's backup, by returning an *outcome.NotYet while a part is missing.
//
// When the wait expires, it copies the release history into o's status, if the history has arrived. The next sync
// then continues that release and retains its generated passwords.
func (a *Activities) awaitRestore(ctx context.Context, o *addons.Addon, restored metav1.Object) error {
	status, found := o.Status, hasInventory(&o.Status)
	if !found {
		var err error
		if status, found, err = a.Store.Status(ctx, o); err != nil {
			return ignoreForeign(err) // Claim reports it
		}
	}
	missing := "its release history, Secret addon-history-" + o.Name
	if found {
		var err error
		if missing, err = a.missingPart(ctx, o.Name, status.Sets); missing == "" || err != nil {
			return err
		}
	}
	// Use the real clock instead of a.Now, because the wait is measured from creation timestamps that the API
	// server set.
	switch now := time.Now(); {
	case kube.MayWaitForRestore(o, now) && kube.MayWaitForRestore(restored, now):
		message := fmt.Sprintf("restored from a backup, and waiting for %s; %s", missing, kube.RestoreWaitRemedy(restored))
		if err := a.writePending(ctx, o, o.Status, message); err != nil {
			return err
		}

		return &outcome.NotYet{After: kube.RestorePollInterval, What: message}
	case found && !hasInventory(&o.Status):
		return a.writePending(ctx, o, status, "resuming the release history")
	}
	return nil
}

// missingPart describes the first missing part of a release: its stored inventory or render, or one of its objects
// in the cluster. It returns "" if the release is complete.
func (a *Activities) missingPart(ctx context.Context, addon string, sets *addons.Sets) (string, error) {
	stored := a.Store.SetsAt(addon, sets)

	inventory, err := stored.Inventory(ctx)
	if err == nil && sets.Render != "" {
		_, err = stored.Render(ctx)
	}
	switch {
	case storage.IsLost(err):
		return "its Secrets addon-set-… and their key; replace a generated " + storage.KeySecret + " with `kubectl replace --force`", nil
	case err != nil:
		return "", err
	}
	return a.missingObject(ctx, inventory)
}

func (a *Activities) missingObject(ctx context.Context, inventory storage.Inventory) (string, error) {
	for _, owned := range inventory {
		// Skip the objects that need not exist. New marks an object that was never written, and Retired one that
		// is about to be pruned. Content is set only for a Job with a TTL, which the cluster deletes after it
		// finishes. A claim that is no longer rendered is not part of the release.
		retainedClaim := owned.Leftover && owned.ID.Kind == "PersistentVolumeClaim"
		if owned.New || owned.Retired || owned.Content != "" || retainedClaim {
			continue
		}

		switch live, err := a.Previewer.Metadata(ctx, owned.ID); {
		case account.From(ctx) != nil && apierrors.IsForbidden(err):
			return "its ServiceAccount and permissions (" + err.Error() + ")", nil
		case live.UID == "":
			return "its objects, such as " + owned.ID.String(), err
		}
	}
	return "", nil
}

// writePending writes the given status to o, with the phase Pending and the given message. It does nothing if o's
// status already has that message.
func (a *Activities) writePending(ctx context.Context, o *addons.Addon, status addons.AddonStatus, message string) error {
	if o.Status.Message == message {
		return nil
	}
	status.Sequence, status.Phase, status.Message = o.Status.Sequence+1, addons.PhasePending, message
	status.Conditions, status.ObservedInputs = nil, ""
	o.Status = status

	return a.write(ctx, o, Ref(o))
}
