package plan

import (
	"errors"
	"fmt"

	"example.com/fairlead/activities/addon/internal/annotations"
	"example.com/fairlead/activities/addon/internal/missing"
)

// missingError is a failure that ends when a kind or a Namespace appears. entry names that as status.missing does.
type missingError struct {
	entry string
	err   error
}

func (e *missingError) Error() string { return e.err.Error() }
func (e *missingError) Unwrap() error { return e.err }

// missingOf returns the entry of a missingError, or "". It omits an entry that contains a secret.
func (m masker) missingOf(err error) string {
	if e, ok := errors.AsType[*missingError](err); ok && m.Text(e.entry) == e.entry {
		return e.entry
	}

	return ""
}

// unserved returns the error for an object whose kind neither the cluster nor the add-on provides.
func (t *target) unserved(err error) error {
	remedy := "install its CRD, or if a controller generates that from another object of this add-on, annotate this object with " + annotations.SkipDryRun
	if annotations.SkipsDryRun(t) {
		remedy = "it is applied when its kind is served"
	}

	return &missingError{entry: missing.Kind(t.GroupVersionKind()), err: fmt.Errorf("%w; %s", explainUnserved(err), remedy)}
}
