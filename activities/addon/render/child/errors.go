package child

import (
	"errors"

	"example.com/fairlead/activities/addon/render"
	"example.com/fairlead/internal/addons/isolate"
)

// Reasons why a child process exits before it completes a render.
var (
	// ErrRecursion means that the chart overflowed the stack.
	ErrRecursion = isolate.ErrRecursion
	// ErrMemory means that the render exceeded Renderer.MaxMemory.
	ErrMemory = isolate.ErrMemory
	// ErrTime means that the render exceeded Renderer.Timeout.
	ErrTime = isolate.ErrTime
	// ErrEnded means that the child exited for another reason, which need not be the chart's fault.
	ErrEnded = isolate.ErrEnded
)

// errorClasses are the sentinel errors that errors.Is still recognizes after the child has sent an error to the
// parent process. The child's reply identifies the sentinel by its index in this list; 0 means none.
var errorClasses = []error{nil, render.ErrPanic, render.ErrMissing, render.ErrTooLarge}

func classOf(err error) int {
	for i, class := range errorClasses {
		if i > 0 && errors.Is(err, class) {
			return i
		}
	}
	return 0
}

// remoteError is an error that the child reported.
type remoteError struct {
	text  string
	class error
}

func (e remoteError) Error() string { return e.text }
func (e remoteError) Unwrap() error { return e.class }

// errorOf returns the error in a reply.
func errorOf(r *reply) error {
	if r.Class < 0 || r.Class >= len(errorClasses) {
		return remoteError{text: r.Error}
	}
	return remoteError{text: r.Error, class: errorClasses[r.Class]}
}
