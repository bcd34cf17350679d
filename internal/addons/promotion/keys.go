package promotion

import (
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

// suppliedBy returns the entry of one supplier, if there is one, and the supplier's version.
func suppliedBy(name string, supplied []addons.SuppliedKeys) ([]addons.SuppliedKeys, Point) {
	i := slices.IndexFunc(supplied, func(keys addons.SuppliedKeys) bool { return keys.Supplier == name })
	if i < 0 {
		return nil, Point{}
	}

	return supplied[i : i+1], Point{Commit: supplied[i].Commit}
}
