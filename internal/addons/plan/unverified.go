package plan

import (
	"errors"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/pkg/text"
)

// maxReason bounds the text quoted in a reason, in bytes, so that it fits in an Addon's status.
const maxReason = 400

// unverifiedReason explains why a rejected dry run is inconclusive, meaning that the real apply may still succeed.
// It returns "" if the rejection is conclusive, or if err is not an API status error. The caller sets `caveat` if
// it already has a reason to distrust the dry run, such as a change to the object's CRD in the same plan. Every
// rejection is then inconclusive.
func (s *session) unverifiedReason(err error, subject manifest.ID, caveat string) string {
	status := apierrors.APIStatus(nil)
	if !errors.As(err, &status) {
		return ""
	}
	message := status.Status().Message
	switch {
	case strings.Contains(message, "does not support dry run"):
		return "an admission webhook refuses dry runs: " + s.quote(message)
	case strings.Contains(message, "failed calling webhook"):
		return "an admission webhook is unavailable: " + s.quote(message)
	case caveat != "":
		return caveat
	}
	if id, ok := s.index.missingReference(message, subject); ok {
		return id.String() + " is created by the same plan"
	}
	return ""
}

func (s *session) quote(message string) string {
	return text.Head(s.mask.Text(message), maxReason, "… (cut)")
}
