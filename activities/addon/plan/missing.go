package plan

import (
	"fmt"

	"example.com/fairlead/activities/addon/internal/annotations"
	"example.com/fairlead/activities/addon/internal/missing"
)

// missingOf returns the entry of a *missing.Error, or "". It omits an entry that contains a secret.
func (m masker) missingOf(err error) string {
	if entry := missing.Of(err); m.Text(entry) == entry {
		return entry
	}

	return ""
}

// unserved returns the error for an object whose kind neither the cluster nor the add-on provides.
func (t *target) unserved(err error) error {
	remedy := "install its CRD, or if a controller generates that from another object of this add-on, annotate this object with " + annotations.SkipDryRun
	if annotations.SkipsDryRun(t) {
		remedy = "it is applied when its kind is served"
	}

	return &missing.Error{Entry: missing.Kind(t.GroupVersionKind()), Err: fmt.Errorf("%w; %s", explainUnserved(err), remedy)}
}
