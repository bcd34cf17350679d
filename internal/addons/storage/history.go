package storage

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
)

// history is the stored form of a release history.
type history struct {
	// Release is the release name with its namespace.
	Release string             `json:"release"`
	Status  addons.AddonStatus `json:"status"`
	// Account is the ServiceAccount that confined the add-on, if any.
	Account *addons.ServiceAccountRef `json:"account,omitempty"`
}

// PutStatus stores the part of a status that describes the release, so that a later Addon with the same name
// can resume it. An unfinished sync is stored without its approval. An unfinished uninstall is left out.
func (s Store) PutStatus(ctx context.Context, a *addons.Addon, from *addons.AddonStatus) error {
	from = from.DeepCopy()
	status := addons.AddonStatus{
		Revision: from.Revision, ReleaseRevision: from.ReleaseRevision, Resolved: from.Resolved, Health: from.Health,
		Objects: from.Objects, ObjectsTotal: from.ObjectsTotal, Sets: from.Sets, Hooks: from.Hooks, HookRuns: from.HookRuns,
		Adopted: from.Adopted, AppliedHash: from.AppliedHash, LastSynced: from.LastSynced,
		History: from.History, Releases: from.ReleaseHistory(), Rollback: from.Rollback, DefinitionHash: from.DefinitionHash, Tests: from.Tests,
		Unrun: from.Unrun,
	}
	if sync := from.Sync; sync != nil && sync.Lifecycle != "delete" {
		sync.PlanHash, sync.Who, sync.Verified = "", "", false
		status.Sync = sync

		// The next Addon has its own source, so the sync is not pinned. Its plan still names the render.
		if status.Sets != nil {
			status.Sets.Plan = cmp.Or(sync.Plan, status.Sets.Plan)
		}

		sync.Plan = ""
		sync.Render = ""
	} else if status.Sets != nil {
		status.Sets.Plan = ""
	}
	data, err := json.Marshal(history{releaseOf(a), status, a.Spec.ServiceAccountRef})
	if err != nil {
		return fmt.Errorf("encode the release history of add-on %s: %w", a.Name, err)
	}
	return s.PutHistory(ctx, a.Name, data)
}

// Status returns the status that PutStatus stored. ok is false if there is none, or if it has no inventory (the
// list of the add-on's objects). It is also false if the status belongs to another namespace or release name,
// because resuming that history would prune the other release.
//
// It is an error if the history was stored with another spec.serviceAccountRef. A team must not get the renders of
// another, and an unconfined Addon must not run the hooks that a team left in its renders.
func (s Store) Status(ctx context.Context, a *addons.Addon) (status addons.AddonStatus, ok bool, err error) {
	data, err := s.History(ctx, a.Name)
	if err != nil {
		return status, false, err
	}
	// A history that cannot be decoded counts as absent. That is safe: the add-on then has to adopt its existing
	// objects, and by default the sync is blocked if it would change them.
	var h history
	decoded := json.Unmarshal(data, &h) == nil
	if decoded && account.Name(a.Spec.ServiceAccountRef) != account.Name(h.Account) {
		return status, false, account.ErrForeignHistory
	}
	ok = decoded && h.Release == releaseOf(a) && h.Status.Sets != nil && h.Status.Sets.Inventory != ""
	return h.Status, ok, nil
}

func releaseOf(a *addons.Addon) string { return a.Spec.Namespace + "/" + a.Release() }
