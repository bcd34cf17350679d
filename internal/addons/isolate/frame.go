package isolate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"slices"

	kjson "sigs.k8s.io/json"

	"example.com/fairlead/internal/pkg/fetch"
)

// commonClasses are the sentinel errors that every job preserves.
var commonClasses = []error{fetch.ErrPermanent, fetch.ErrTemporary, context.Canceled, context.DeadlineExceeded, ErrTime, ErrMemory, ErrRecursion, ErrEnded}

// frame is a request or an answer to a child, or a question or the reply from it.
type frame struct {
	// Job is set in a request, and Done in the reply.
	Job  string
	Done bool
	// Body is JSON.
	Body  []byte
	Error string
	// Classes are the texts of the sentinel errors that Error wraps.
	Classes []string
	// HeapLimit is the GOMEMLIMIT for a request, and Ceiling the argument of guardContainer.
	HeapLimit, Ceiling int64
	// Cheap is the result of Job.Cheap for a question.
	Cheap bool
	// WantWarnings is set in a request whose reply should have Warnings.
	WantWarnings bool
	Warnings     warnings
}

// remoteError is an error of the other process.
type remoteError struct {
	text    string
	classes []error
}

func (e *remoteError) Error() string   { return e.text }
func (e *remoteError) Unwrap() []error { return e.classes }

func encode[T any](classes []error, value T, failure error) frame {
	body, err := json.Marshal(value)
	f := frame{Body: body}

	if err := cmp.Or(failure, err); err != nil {
		f.Error = err.Error()
	}

	for _, class := range slices.Concat(commonClasses, classes) {
		if errors.Is(failure, class) {
			f.Classes = append(f.Classes, class.Error())
		}
	}

	return f
}

func decode[T any](classes []error, f frame) (value T, _ error) {
	err := kjson.UnmarshalCaseSensitivePreserveInts(f.Body, &value)
	if f.Error != "" {
		isOther := func(class error) bool { return !slices.Contains(f.Classes, class.Error()) }
		err = &remoteError{f.Error, slices.DeleteFunc(slices.Concat(commonClasses, classes), isOther)}
	}

	return value, err
}

// handler adapts fn to frames.
func handler[In, Out any](classes []error, fn func(In) (Out, error)) func(frame) frame {
	return func(f frame) frame {
		var out Out

		in, err := decode[In](classes, f)
		if err == nil {
			out, err = fn(in)
		}

		return encode(classes, out, err)
	}
}

// memo holds answers by the hash of their question.
type memo map[[sha256.Size]byte]frame

// answer calls ask once for each distinct question.
func (m memo) answer(question frame, ask func(frame) frame) frame {
	key := sha256.Sum256(question.Body)
	if _, ok := m[key]; !ok {
		m[key] = ask(question)
	}

	return m[key]
}
