package addon

import (
	"errors"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/plan"
)

// missingOf returns the kinds and objects whose absence is the only cause of err, or "".
func missingOf(o *addons.Addon, err error) string {
	failed, planned := errors.AsType[plan.Errors](err)

	// In a new cluster, another add-on may provide a ConfigMap or Secret. Later, someone has probably deleted it.
	if !planned && !o.Status.Adopted {
		return plan.JoinMissing([]string{plan.MissingEntryOf(err)})
	}

	entries := make([]string, len(failed))
	for i, one := range failed {
		entries[i] = one.Missing
	}

	return plan.JoinMissing(entries)
}
