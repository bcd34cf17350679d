package promotion

import (
	"context"
	"slices"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// This file compares the ConfigMap keys of releases.

// withKeys adds the keys that a release has read to its other inputs.
func withKeys(inputs Content, supplied []addons.SuppliedKeys) Content {
	for _, keys := range supplied {
		inputs = inputs.Union(Decode(keys.Digests))
	}

	return inputs
}

// allKeys returns the keys that a release has read, and those that it could have.
func allKeys(supplied []addons.SuppliedKeys) Content {
	all := withKeys(nil, supplied)
	for _, keys := range supplied {
		all = all.Union(Decode(keys.Unused))
	}

	return all
}

// changedKeys names the inputs of the later release whose keys have another value, or have been added or deleted. A key
// has not changed merely because it is read for the first time, or no longer.
func changedKeys(before, after []addons.SuppliedKeys) Names {
	lookedUp := withKeys(nil, after)
	for _, keys := range after {
		lookedUp = lookedUp.Union(Decode(keys.Missing))
	}

	lost := namesOf(withKeys(nil, before)).Difference(namesOf(allKeys(after)))

	return Differing(allKeys(before), allKeys(after)).Intersection(namesOf(lookedUp)).Union(lost)
}

// findFailureBesideSupplier looks for a failed release among the commits since a changed ConfigMap was last read here.
// The base cannot show it, because a commit that edits only the supplier leaves this add-on's own inputs as they are.
func (f *facts) findFailureBesideSupplier(ctx context.Context) error {
	for _, s := range f.change.Suppliers {
		before, from := suppliedBy(s.Change.Addon, f.change.RunningKeys)
		after, _ := suppliedBy(s.Change.Addon, f.change.Keys)

		// By default, an edit for this cluster alone asks anyway.
		if f.ApproveUntested || len(changedKeys(before, after)) == 0 {
			continue
		}

		for _, r := range f.releases {
			if r.FailedAt == nil {
				continue
			}

			if from.Commit == "" {
				f.failedBesideSupplier = true
				return nil
			}

			// IsAncestor does not find a commit that is hundreds of commits old, so only a failure that is known to be earlier
			// is ignored.
			if earlier, err := f.Git.IsAncestor(ctx, r.LastCommit, from.Commit); !earlier || err != nil {
				f.failedBesideSupplier = true
				return err
			}
		}
	}

	return nil
}

// suppliedBy returns the entry of one supplier, if there is one, and the supplier's version.
func suppliedBy(name string, supplied []addons.SuppliedKeys) ([]addons.SuppliedKeys, Point) {
	i := slices.IndexFunc(supplied, func(keys addons.SuppliedKeys) bool { return keys.Supplier == name })
	if i < 0 {
		return nil, Point{}
	}

	return supplied[i : i+1], Point{Commit: supplied[i].Commit}
}
