package manifest

import (
	"errors"
	"fmt"
)

// Check rejects duplicate and unnamed objects. Hooks are exempt, because each run recreates them. Call Place
// first, to resolve the set's namespaces.
func Check(set Set) error {
	var all []error
	first := make(map[ID]Object, len(set.Objects))
	for _, o := range set.Objects {
		if o.GetName() == "" {
			all = append(all, fmt.Errorf("%s: %s uses generateName, which only hooks may do: set metadata.name",
				o.Source, o.GetKind()))
			continue
		}
		before, taken := first[o.ID()]
		if !taken {
			first[o.ID()] = o
			continue
		}
		all = append(all, fmt.Errorf("%s is in %s (as %s) and in %s (as %s): remove one of them",
			o.ID(), before.Source, before.GetAPIVersion(), o.Source, o.GetAPIVersion()))
	}
	return errors.Join(all...)
}
