package plan

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/text"
)

// ErrEmpty is returned if the source renders no objects and the add-on's existing objects would be pruned. An
// empty render more likely means a broken source than an intended removal.
var ErrEmpty = errors.New("the source renders no object: nothing is pruned; delete the add-on to remove its objects")

// ErrStale is returned for an object whose CRD exists but is not in API discovery yet. It is transient.
var ErrStale = errors.New("its CRD exists, but is not in API discovery yet; retrying discovery")

// ObjectError is the reason why one object cannot be planned. Secrets are masked in its message and in the
// errors that it wraps.
type ObjectError struct {
	ID  manifest.ID
	Err error
	// Missing is the entry for status.missing if the cause is an absent kind or Namespace.
	Missing string
}

func (e *ObjectError) Error() string { return e.ID.String() + ": " + e.Err.Error() }

func (e *ObjectError) Unwrap() error { return e.Err }

// Errors has one error for each object that cannot be planned.
type Errors []*ObjectError

func (e Errors) Error() string {
	texts := make([]string, len(e))
	for i, one := range e {
		texts[i] = one.Error()
	}
	what := "1 object"
	if len(e) > 1 {
		what = fmt.Sprintf("%d objects", len(e))
	}
	return what + " cannot be planned: " + strings.Join(texts, "; ")
}

// Unwrap returns the individual errors.
func (e Errors) Unwrap() []error {
	out := make([]error, len(e))
	for i, one := range e {
		out[i] = one
	}
	return out
}

// collectErrors combines errs into an Errors. errs[i] is the error of the object ids[i], or nil. If ctx is done,
// collectErrors returns the context's error instead, since no object is at fault.
func collectErrors(ctx context.Context, ids []manifest.ID, errs []error, m masker) error {
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("compare with the cluster: %w", err)
	}
	var out Errors
	for i, err := range errs {
		if err != nil {
			id := ids[i]
			if m.Text(id.String()) != id.String() {
				id.Name = m.Text(id.Name) // a template may put a secret in a name
			}
			out = append(out, &ObjectError{ID: id, Err: m.Error(err, shortError), Missing: m.missingOf(err)})
		}
	}
	if len(out) == 0 {
		return nil
	}
	return out
}

// shortError truncates an object's error, because the API server can quote whole pods. It also rewords the
// error that unquotedPattern matches.
func shortError(s string) string {
	return text.Head(unquotedPattern.ReplaceAllString(s, "expected a string, got $1: quote it"), 4<<10, "… (cut)")
}

// unquotedPattern matches the API server's error for a number or boolean in a string field.
var unquotedPattern = regexp.MustCompile(`expected string, got &value\.valueUnstructured\{Value:([^}]*)\}`)
