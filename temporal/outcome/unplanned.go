package outcome

import (
	"cmp"
	"errors"
)

// This file tells a change of an add-on that cannot be rendered or planned from an outage of its source.

// UnplannedError is a failure of content that was fetched, and is not applied. It reaches the workflow as
// wire.FailureDetail.Change.
type UnplannedError struct {
	// Hash identifies the content. Revision is the source's, if it is known.
	Hash, Revision string
	// Missing names the kinds and Namespaces that the content waits for.
	Missing string
	Err     error
}

func (e *UnplannedError) Error() string { return e.Err.Error() }
func (e *UnplannedError) Unwrap() error { return e.Err }

// RetainUnplanned returns masked as an *Error if original is one. Masking an error's secrets drops its chain.
func RetainUnplanned(original, masked error) error {
	if e, ok := errors.AsType[*UnplannedError](original); ok {
		return &UnplannedError{Hash: e.Hash, Revision: e.Revision, Err: masked}
	}

	return masked
}

// WithMissing returns err as an *Error with the given Missing, unless that is empty.
func WithMissing(err error, missing string) error {
	if missing == "" {
		return err
	}

	e, _ := errors.AsType[*UnplannedError](err)
	e = cmp.Or(e, &UnplannedError{Err: err})
	e.Missing = missing

	return e
}
