package mask

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// Error redacts err and the errors it wraps, and passes each message through shorten. If err wraps a Kubernetes
// API status, the result works with the apierrors predicates, but errors.Is no longer matches the other errors
// that err wraps. For any other err, errors.Is still works.
func (m Mask) Error(err error, shorten func(string) string) error {
	if err == nil {
		return nil
	}
	redact := func(text string) string { return shorten(m.Text(text)) }
	status := apierrors.APIStatus(nil)
	if errors.As(err, &status) {
		return maskedStatus(err, status, redact)
	}
	text := redact(err.Error())
	if text == err.Error() && !m.containsSecret(err) {
		return err
	}
	return maskedError{text: text, err: err}
}

func maskedStatus(err error, status apierrors.APIStatus, redact func(string) string) error {
	original := status.Status()
	s := *original.DeepCopy()
	s.Message = redact(s.Message)
	if s.Details != nil {
		for i := range s.Details.Causes {
			s.Details.Causes[i].Message = redact(s.Details.Causes[i].Message)
		}
	}
	prefix, isSuffix := strings.CutSuffix(err.Error(), original.Message)
	if !isSuffix { // the API message is not at the end of the text, as can happen with errors.Join
		return maskedStatusError{text: redact(err.Error()), status: &apierrors.StatusError{ErrStatus: s}}
	}
	return fmt.Errorf("%s%w", redact(prefix), &apierrors.StatusError{ErrStatus: s})
}

// maskedStatusError wraps an API status with a different message.
type maskedStatusError struct {
	text   string
	status error
}

func (e maskedStatusError) Error() string { return e.text }
func (e maskedStatusError) Unwrap() error { return e.status }

// containsSecret reports whether any message in the tree of err contains a secret.
func (m Mask) containsSecret(err error) bool {
	if err == nil {
		return false
	}
	if m.Text(err.Error()) != err.Error() {
		return true
	}
	switch e := err.(type) { //nolint:errorlint // this walks the tree itself
	case interface{ Unwrap() error }:
		return m.containsSecret(e.Unwrap())
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(e.Unwrap(), m.containsSecret)
	}
	return false
}

// maskedError has a redacted message. errors.Is still matches the original error, but there is no Unwrap
// method, which would expose its text.
type maskedError struct {
	text string
	err  error
}

func (e maskedError) Error() string        { return e.text }
func (e maskedError) Is(target error) bool { return errors.Is(e.err, target) }
