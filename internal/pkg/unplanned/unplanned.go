// Package unplanned tells a change of an add-on that cannot be rendered or planned from an outage of its source.
package unplanned

import "errors"

// Error is a failure of content that was fetched, and is not applied. It reaches the workflow as
// wire.FailureDetail.Change.
type Error struct {
	// Hash identifies the content. Revision is the source's, if it is known.
	Hash, Revision string
	Err            error
}

func (e *Error) Error() string { return e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// Retain returns masked as an *Error if original is one. Masking an error's secrets drops its chain.
func Retain(original, masked error) error {
	if e, ok := errors.AsType[*Error](original); ok {
		return &Error{Hash: e.Hash, Revision: e.Revision, Err: masked}
	}

	return masked
}
