package plan

import (
	"cmp"
	"encoding/json"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"example.com/fairlead/internal/addons/manifest"
)

// fingerprint is the data that itemHash hashes. The hash uses a secret key, because an object of any kind may
// contain a short password. Without the key, that password could be brute-forced from the hash.
type fingerprint struct {
	Object   string
	Action   Action
	UID      types.UID
	Desired  map[string]any
	Changes  []change
	Approval string `json:",omitempty"`
}

// itemHash hashes the item's ID, action and UID, the desired object, and the live values of the fields that
// change. If no dry run confirmed the item (Item.Unverified), its action and changes are only estimates, and are
// left out.
func (p Planner) itemHash(i Item, desired map[string]any, changes []change) string {
	f := fingerprint{Object: i.ID.String(), Action: i.Action, UID: i.UID, Desired: desired, Changes: changes, Approval: i.Approval}
	if i.Unverified != "" {
		f.Action, f.Changes = "", nil
	}
	return p.sum(f)
}

// formerHash returns the hash that release 0.10.0 gives an existing object. That release counts every difference from
// the dry run, removes the terms of AKS from a rendered selector, and does not expand * in a pointer.
func (s *session) formerHash(item Item, t *target, f forecast) string {
	planned := runtime.DeepCopyJSON(f.planned)

	for _, selector := range s.aksSelectors(t) {
		if rendered := valueAt(t.Object.Object, selector.path); rendered != nil && len(selector.retained) > 0 {
			setAt(planned, selector.path, rendered)
		}
	}

	ignored := s.resolved(t, s.ignoreRulePointers(t))
	hidden := slices.Concat(ignored, s.toolLabels(t))
	changes := compare(normalize(t.live.Object, hidden), normalize(planned, hidden))
	item.Action = actionOn(f, changes)

	return s.itemHash(item, normalize(t.Object.Object, ignored), changes)
}

// keepPublishedHash gives the plan the hashes of release 0.10.0 if it was published with those, so that an approval
// outlasts the upgrade of Fairlead.
func (s *session) keepPublishedHash(out *Plan) {
	former := *out
	former.Items = slices.Clone(out.Items)

	for i, item := range out.Items {
		if t := s.index.byID[item.ID]; t != nil && item.Failed == "" {
			former.Items[i].Hash = cmp.Or(t.formerHash, item.Hash)
		}
	}

	former.Hash = s.planHash(&former)
	if slices.Contains(s.Published, former.Hash) {
		*out = former
	}
}

func (p Planner) hookHash(h manifest.Hook) string {
	return p.sum(struct {
		Object   string
		Events   []manifest.Event
		Weight   int
		Policies []manifest.DeletePolicy
		Desired  map[string]any
	}{h.ID().String(), h.Events, h.Weight, h.DeletePolicies, h.Object.Object})
}

// planHash hashes the identifier of the last sync (s.After), followed by the hashes of all items and hooks in
// order.
func (s *session) planHash(all *Plan) string {
	hashes := make([]string, 0, len(all.Items)+len(all.Hooks)+1)
	hashes = append(hashes, s.After)
	for _, i := range all.Items {
		hashes = append(hashes, i.Hash)
	}
	for _, h := range all.Hooks {
		hashes = append(hashes, h.Hash)
	}
	return s.sum(hashes)
}

func (p Planner) sum(v any) string {
	text, err := json.Marshal(v) // sorts map keys, so the hash is stable
	if err != nil {
		panic(err) // unreachable: the objects were decoded from JSON
	}
	return p.Hash(text)
}
