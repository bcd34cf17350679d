package plan

import (
	"strings"

	"k8s.io/apimachinery/pkg/types"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/harmgate"
	"example.com/fairlead/internal/addons/manifest"
)

// Action is the operation that a plan performs on an object.
type Action string

// The actions. Keep retains an object that an earlier sync applied and that is no longer rendered; Item.Note gives
// the reason.
const (
	Create  = Action(addons.ActionCreate)
	Update  = Action(addons.ActionUpdate)
	Replace = Action(addons.ActionReplace)
	Prune   = Action(addons.ActionPrune)

	Unchanged Action = "unchanged"
	Keep      Action = "keep"
)

// Plan lists the actions of a sync, for storage and review. It contains no secrets.
type Plan struct {
	// Hash covers all items and hooks, and the identity of the last sync (Request.After). An approval is valid
	// only for the plan with this hash.
	Hash   string `json:"hash"`
	Items  []Item `json:"items"`
	Hooks  []Hook `json:"hooks,omitempty"`
	Counts Counts `json:"counts"`
	// Findings are the harm for which the plan waits, from its items and its render. Package preview sets them.
	Findings []harmgate.Finding `json:"findings,omitempty"`
	// MayForce is set if the planned content may have Forced items. A plan of release 0.13.0 lacks it. Package preview sets it.
	MayForce bool `json:"mayForce,omitempty"`
}

// Item is the planned action for one object.
type Item struct {
	ID      manifest.ID `json:"id"`
	Version string      `json:"version"`
	Action  Action      `json:"action"`
	// UID and ResourceVersion identify the live object that was compared. Both are empty for a creation.
	UID             types.UID `json:"uid,omitempty"`
	ResourceVersion string    `json:"resourceVersion,omitempty"`
	// Hash changes only when the planned change to the object does.
	Hash string `json:"hash"`
	// Diff is a unified diff with secret values masked.
	Diff string `json:"diff,omitempty"`
	// Immutable names the fields that only a replacement can change. Unless the Action is Replace, they keep their
	// live values.
	Immutable []string `json:"immutable,omitempty"`
	// Forced is set if the replacement needs no approval. See session.isForced. It is not part of Hash.
	Forced bool `json:"forced,omitempty"`
	// Unverified is the reason why no dry run confirmed the item.
	Unverified string `json:"unverified,omitempty"`
	// Owner is the tool or other add-on that owns the object according to its labels and annotations. It is
	// empty for a Shared object.
	Owner string `json:"owner,omitempty"`
	// Blocked is the reason why the action is not allowed.
	Blocked string `json:"blocked,omitempty"`
	// Note is the reason why the object is retained.
	Note string `json:"note,omitempty"`
	// Needed is set if the object is retained only because it is in Request.Needed.
	Needed bool `json:"needed,omitempty"`
	// Generated is Owned.Generated.
	Generated string `json:"generated,omitempty"`
	// Undecided is set if the object is retained until it is known whether another add-on renders it. The item has
	// the Hash and Diff of a prune, so that an approval outlasts the doubt.
	Undecided bool `json:"undecided,omitempty"`
	// Retired is set if the object is retained because its approved prune is postponed.
	Retired bool `json:"retired,omitempty"`
	// Waited is set if an earlier plan postponed the prune for another add-on, and no plan has since checked whether it is due.
	Waited bool `json:"waited,omitempty"`
	// Foreign is set if the object is retained because the add-on no longer owns it.
	Foreign bool `json:"foreign,omitempty"`
	// Shared is set if the add-on only needs the object to exist, as with a chart's CRD that another add-on owns.
	// A sync creates the object if it is missing, and otherwise leaves it unchanged, whoever owns it.
	Shared bool `json:"shared,omitempty"`
	// Bundled is set for a CRD from a chart's crds folder.
	Bundled bool `json:"bundled,omitempty"`
	// Deferred is set if the object's kind is not served, and the object is created last, once it is.
	Deferred bool `json:"deferred,omitempty"`
	// Manager is set for a Shared Namespace whose manifest is applied all the same, under this field manager.
	Manager string `json:"manager,omitempty"`
	// Adopts is set if the object exists and this plan makes the add-on its owner. It is not set for a handover
	// from another add-on.
	Adopts bool `json:"adopts,omitempty"`
	// Reinstalls is set for a Secret that an earlier uninstall of the add-on has retained.
	Reinstalls bool `json:"reinstalls,omitempty"`
	// Content is set only for a Job with ttlSecondsAfterFinished, and is a hash of its manifest. The cluster
	// deletes such a Job after it finishes. If the Job is missing and the hash equals Owned.Content, the Job has
	// already run and is not created again.
	Content string `json:"content,omitempty"`
	// Migrates is set if the add-on must take over the fields of tools that managed the object earlier, such as
	// Helm or kubectl, before it applies the object. See Former.
	Migrates bool `json:"migrates,omitempty"`
	// Unmarked is set if the live object lacks the add-on's label, its Helm release annotations or its protection.
	// Adding them does not count as a change, but the sync must still write the object.
	Unmarked bool `json:"unmarked,omitempty"`
	// Warning describes problems that do not fail the plan, such as unknown fields in the manifest, fields that
	// were added with kubectl, or the error in Failed.
	Warning string `json:"warning,omitempty"`
	// Added is the part of Warning that names the fields that were added with kubectl, and the lists that are
	// LeftAlone. It is not stored.
	Added string `json:"-"`
	// Regenerated lists the keys of a Secret that get a new random value.
	Regenerated []string `json:"regenerated,omitempty"`
	// Drift names a field that differs from the applied render and, if known, who changed it.
	Drift string `json:"drift,omitempty"`
	// DriftPointer is the JSON pointer of a drifted field, as ignoreDifferences accepts it. DriftManager is the other
	// field manager of that field, if it has one, and DriftValue is a hash of its live value. In a plan for a new render,
	// they describe a changed field that another manager owns.
	DriftPointer string `json:"driftPointer,omitempty"`
	DriftManager string `json:"driftManager,omitempty"`
	DriftValue   string `json:"driftValue,omitempty"`
	// Lists has the Pairing of each list that needs one, by JSON pointer. The apply follows it.
	Lists map[string]Pairing `json:"lists,omitempty"`
	// Rewrites is set if the object is created or updated whole, without server-side apply.
	Rewrites bool `json:"rewrites,omitempty"`
	// Approval is the reason why the action must wait for approval, if there is one.
	Approval string `json:"approval,omitempty"`
	// Findings are the harm that the action would do. They are not part of Hash.
	Findings []harmgate.Finding `json:"findings,omitempty"`
	// Failed is the error that caused the object to be skipped. The Action of a skipped object is Unchanged. An
	// object is skipped if the cluster will not take a manifest that an earlier sync applied. See Plan.Err.
	Failed string `json:"failed,omitempty"`
	// Missing is the ObjectError.Missing of that error. It is not stored.
	Missing string `json:"-"`
	// After lists objects to prune before this one is written, because they conflict with it.
	After []manifest.ID `json:"after,omitempty"`
	// Drops lists fields that another field manager owns, and that are no longer rendered or fall under
	// Request.RemoveKubectlFields. Server-side apply would leave them in place, so the sync removes them explicitly.
	// The format is the FieldsV1 of managedFields.
	Drops string `json:"drops,omitempty"`
}

// Warnings returns Warning together with a note about Regenerated keys, or "" if there is neither.
func (i Item) Warnings() string {
	if len(i.Regenerated) == 0 {
		return i.Warning
	}
	return strings.TrimSuffix("regenerates the random value of "+strings.Join(i.Regenerated, ", ")+"; "+i.Warning, "; ")
}

// Hook is a hook that the sync would run.
type Hook struct {
	ID     manifest.ID      `json:"id"`
	Events []manifest.Event `json:"events"`
	Weight int              `json:"weight"`
	Hash   string           `json:"hash"`
	// PostSync is true if the hook waits for the release's health. It is for display, and no hash covers it.
	PostSync bool `json:"postSync,omitempty"`
}

// Counts holds the number of items by action. Unverified and Blocked items are also counted under their action.
type Counts struct {
	Create     int `json:"create"`
	Update     int `json:"update"`
	Replace    int `json:"replace"`
	Prune      int `json:"prune"`
	Unchanged  int `json:"unchanged"`
	Keep       int `json:"keep"`
	Unverified int `json:"unverified"`
	Blocked    int `json:"blocked"`
}

// Changes is the number of objects that the plan would create, update, replace or prune. It excludes unchanged
// objects that are written only because they are Unmarked.
func (c Counts) Changes() int { return c.Create + c.Update + c.Replace + c.Prune }

// Owned is an entry in the add-on's inventory, which is the list of objects that the add-on manages.
type Owned struct {
	ID  manifest.ID `json:"id"`
	UID types.UID   `json:"uid"`
	// Content is the Item.Content that was applied. If it is set and the Job no longer exists, the Job is
	// considered finished.
	Content string `json:"content,omitempty"`
	// New is set until the object is first written.
	New bool `json:"new,omitempty"`
	// Retired marks an object whose approved prune is postponed, because old pods or another add-on may need it.
	Retired bool `json:"retired,omitempty"`
	// Leftover marks an object that is no longer rendered, and is retained for a reason other than old pods.
	Leftover bool `json:"leftover,omitempty"`
	// Generated lists the keys with generated values in a Secret that is no longer rendered, separated by commas.
	Generated string `json:"generated,omitempty"`
	// Changed is the Unix time at which a sync last changed a custom resource. It is 0 for a built-in kind, and for a
	// change by 0.8.0 or earlier.
	Changed int64 `json:"changed,omitempty"`
	// MustSettle is true if a release after 0.13.0 recorded Changed. Time alone does not make such an object healthy.
	MustSettle bool `json:"mustSettle,omitempty"`
	// Changing is the content hash of an unfinished sync that may have written a custom resource. The next plan cannot
	// tell, because the object then matches its manifest.
	Changing string `json:"changing,omitempty"`
	// Unrestored marks an object that a rollback or a revert has skipped because of an immutable field. That field
	// has the value of the release that was undone.
	Unrestored bool `json:"unrestored,omitempty"`
	// Skipped is set if a rollback was allowed to write the object, but the cluster refused. It is a hash of the object
	// as the rollback left it.
	Skipped string `json:"skipped,omitempty"`
}
