package plan

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// immutableMessage matches the API server's messages for an immutable field. There is no error code for this,
// and each kind's validation has its own wording.
var immutableMessage = regexp.MustCompile(`(?is)immutable|updates to .* are forbidden|(may|must|can) ?not (be )?(change|update)`)

// immutableFields returns the fields that a dry run's error reports as immutable. It returns nil if the error
// has any other cause.
func immutableFields(err error) []string {
	status := apierrors.APIStatus(nil)
	if !apierrors.IsInvalid(err) || !errors.As(err, &status) || status.Status().Details == nil {
		return nil
	}
	var fields []string
	for _, c := range status.Status().Details.Causes {
		if !isImmutableCause(c) {
			return nil
		}
		fields = append(fields, c.Field)
	}
	slices.Sort(fields)
	return slices.Compact(fields)
}

func isImmutableCause(c metav1.StatusCause) bool {
	switch c.Type {
	case metav1.CauseTypeForbidden:
		return immutableMessage.MatchString(c.Message)
	case metav1.CauseTypeFieldValueInvalid:
		// Match only the text after the last colon. The text before it quotes the field's value, which may
		// contain the same words.
		return immutableMessage.MatchString(c.Message[strings.LastIndex(c.Message, ": ")+1:])
	}
	return false
}
